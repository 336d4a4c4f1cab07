/** Translates conditions to etcd's compares, each of which tests one field of a key or of every key in a range. */
import { etcdserverpb } from '@etcd-ts/api'
import { isKeys, type Key, type Keys } from '../keys.ts'
import { leaseIdOf } from '../requests.ts'
import type { Keyspace } from '../keyspace.ts'
import type { Condition, Facts } from './txn-types.ts'

const { CompareResult, CompareTarget } = etcdserverpb

type Compare = etcdserverpb.CompareInit
type Fact = Pick<Compare, 'target' | 'targetUnion'>

/**
 * @throws TypeError if the condition is empty or has an undefined field, which would silently make the transaction
 *   unconditional
 */
export function comparesOf<Written>(
  space: Keyspace<unknown, Written>,
  condition: Condition<Written>,
): readonly Compare[] {
  if ('holding' in condition) {
    const { key, created } = condition.holding.claim
    return [{ key, result: CompareResult.EQUAL, ...createdAt(created) }]
  }
  const { key, exists, not = {}, above = {}, below = {} } = condition
  const selection = space.selectionOf(key)
  const compares = (result: etcdserverpb.CompareResult, facts: readonly Fact[]): readonly Compare[] => {
    return facts.map((fact) => ({ ...selection, result, ...fact }))
  }
  const all = [
    ...compares(CompareResult.EQUAL, exists === false ? [createdAt(0)] : []),
    ...compares(CompareResult.GREATER, exists === true ? [createdAt(0)] : []),
    ...compares(CompareResult.EQUAL, factsOf(space, key, condition)),
    ...compares(CompareResult.NOT_EQUAL, factsOf(space, key, not)),
    ...compares(CompareResult.GREATER, factsOf(space, key, above)),
    ...compares(CompareResult.LESS, factsOf(space, key, below)),
  ]
  if (all.length === 0) throw new TypeError('a condition must compare at least one field')
  return all
}

const factNames = ['value', 'revision', 'created', 'version', 'lease'] as const

function factsOf<Written>(
  space: Keyspace<unknown, Written>,
  key: Key | Keys,
  facts: Facts<Written>,
): readonly Fact[] {
  return factNames
    .filter((name) => name in facts)
    .map((name) => {
      if (facts[name] === undefined) throw new TypeError(`${name} in a condition must not be undefined`)
      return factOf(space, key, name, facts)
    })
}

function factOf<Written>(
  space: Keyspace<unknown, Written>,
  key: Key | Keys,
  name: (typeof factNames)[number],
  facts: Facts<Written>,
): Fact {
  switch (name) {
    case 'value': {
      const value = space.encode(isKeys(key) ? '' : key, facts.value!)
      return { target: CompareTarget.VALUE, targetUnion: { case: 'value', value } }
    }
    case 'revision':
      return {
        target: CompareTarget.MOD,
        targetUnion: { case: 'modRevision', value: BigInt(facts.revision!) },
      }
    case 'created':
      return createdAt(facts.created!)
    case 'version':
      return {
        target: CompareTarget.VERSION,
        targetUnion: { case: 'version', value: BigInt(facts.version!) },
      }
    case 'lease':
      return {
        target: CompareTarget.LEASE,
        targetUnion: { case: 'lease', value: leaseIdOf(facts.lease) ?? 0n },
      }
  }
}

function createdAt(revision: number): Fact {
  return {
    target: CompareTarget.CREATE,
    targetUnion: { case: 'createRevision', value: BigInt(revision) },
  }
}
