/** Checks a transaction that an application wrote, at every depth, before anything is sent. */
import { nameMeantBy } from '../../options/foreign-words.ts'
import { checkArgument, dataShape, type Fields, LIMITS, Shape } from '../../options/shape.ts'
import { LIST_FIELDS, READ_FIELDS, WRITE_FIELDS } from '../requests.ts'
import type { Condition, Facts, Step, Txn } from './txn-types.ts'

const TXN = dataShape<Txn<unknown>>('a transaction', {
  if: 'array',
  do: 'array',
  else: 'array',
  holding: 'claim',
})

const FACTS: Fields<Facts<unknown>> = {
  value: 'any',
  revision: 'number',
  created: 'number',
  version: 'number',
  lease: 'lease',
}
/** An entry or a watch event may stand for its facts. */
const EVENT_WORDS = ['key', 'type', 'previous']

const KEY_CONDITION = dataShape<Extract<Condition<unknown>, { key: unknown }>>(
  'a condition',
  {
    key: 'any',
    exists: 'boolean',
    ...FACTS,
    not: dataShape<Facts<unknown>>('"not"', FACTS, EVENT_WORDS),
    above: dataShape<Facts<unknown>>('"above"', FACTS, EVENT_WORDS),
    below: dataShape<Facts<unknown>>('"below"', FACTS, EVENT_WORDS),
  },
  EVENT_WORDS,
)
const CLAIM_CONDITION = dataShape<Extract<Condition<unknown>, { holding: unknown }>>('a holding condition', {
  holding: 'claim',
})

const ENTRY_WORDS = ['key', 'revision', 'created', 'version']

const STEPS = {
  get: stepShape('get', { get: 'any', ...READ_FIELDS }),
  list: stepShape('list', { list: 'any', ...LIST_FIELDS }),
  count: stepShape('count', { count: 'any', ...READ_FIELDS }),
  put: stepShape('put', { put: 'any', value: 'any', ...WRITE_FIELDS }),
  delete: stepShape('delete', { delete: 'any', previous: 'boolean' }),
  txn: stepShape('txn', { txn: 'any' }),
}
const VERBS = Object.keys(STEPS) as (keyof typeof STEPS)[]

/** @throws TypeError */
export function checkTxn(request: Txn<unknown>): void {
  checkArgument('a transaction', 'object', request)
  TXN.check(request)
  for (const condition of request.if ?? []) checkCondition(condition)
  for (const step of request.do ?? []) checkStep(step)
  for (const step of request.else ?? []) checkStep(step)
}

function checkCondition(condition: Condition<unknown>): void {
  checkArgument('a condition', 'object', condition)
  if (!('holding' in condition)) return KEY_CONDITION.check(condition)
  checkArgument('"holding" in a condition', 'claim', condition.holding)
  CLAIM_CONDITION.check(condition)
}

function checkStep(step: Step<unknown>): void {
  checkArgument('a step', 'object', step)
  const [verb, second] = VERBS.filter((verb) => verb in step)
  if (verb === undefined) {
    const meant = Object.keys(step).flatMap((word) => nameMeantBy(word, VERBS) ?? [])[0]
    const hint = meant === undefined ? '' : `; did you mean "${meant}"?`
    throw new TypeError(`a step must have one of get, list, count, put, delete or txn${hint}`)
  }
  if (second !== undefined)
    throw new TypeError(`a step cannot have both "${verb}" and "${second}"; write two steps`)
  STEPS[verb].check(step)
  if ('txn' in step) checkTxn(step.txn)
}

function stepShape<Verb extends string>(
  verb: Verb,
  fields: NoInfer<Fields<Extract<Step<unknown>, Record<Verb, unknown>>>>,
): Shape {
  // The options of the call may be spread into a step, and so may a whole entry, to copy it.
  return new Shape(
    `a ${verb} step`,
    fields,
    (word, step) =>
      Object.hasOwn(LIMITS, word) ||
      (ENTRY_WORDS.includes(word) && ENTRY_WORDS.every((name) => name in step)),
  )
}
