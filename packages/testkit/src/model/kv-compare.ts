import { compareBy } from './kv-model.ts'
import {
  type KvAnswer,
  type KvCall,
  type RangeCall,
  type RangeResult,
  SortTarget,
  type TxnOperation,
} from './kv-types.ts'

/** Up to this many key-value pairs, etcd uses insertion sort, which is stable. */
const SORTED_STABLY_MAX = 12

/**
 * Removes from a response what the API leaves unspecified: in a long result, key-value pairs that tie on the sort
 * target may be in any order, and a limit may cut off any of them.
 */
export function withoutOpenChoices(call: KvCall, answer: KvAnswer): KvAnswer {
  return normalize(call, answer)
}

function normalize<A extends KvAnswer>(call: KvCall | TxnOperation, answer: A): A {
  if (call.kind === 'range' && answer.kind === 'range') return { ...answer, kvs: settledPairs(call, answer) }
  if (call.kind === 'txn' && answer.kind === 'txn') {
    const operations = answer.succeeded ? call.success : call.failure
    const responses = answer.responses.map((response, i) =>
      normalize(operations[i] ?? { kind: 'empty' }, response),
    )
    return { ...answer, responses }
  }
  return answer
}

function settledPairs(call: RangeCall, { kvs, more, count }: RangeResult): RangeResult['kvs'] {
  const target = call.sortTarget ?? SortTarget.key
  if (target === SortTarget.key || count <= SORTED_STABLY_MAX) return kvs
  // keys_only hides the values that determined the order, so only the set of keys can be compared.
  if (target === SortTarget.value && call.keysOnly)
    return more ? [] : kvs.toSorted((a, b) => compareBy(0, a, b))
  const last = kvs.at(-1)
  const certain = more && last !== undefined ? kvs.filter((kv) => compareBy(target, kv, last) !== 0) : kvs
  const place = new Map(
    certain.map((kv) => [kv, certain.findIndex((other) => compareBy(target, kv, other) === 0)]),
  )
  return certain.toSorted(
    (a, b) => (place.get(a) ?? 0) - (place.get(b) ?? 0) || compareBy(SortTarget.key, a, b),
  )
}
