/**
 * Checks the objects that an application passes in. A word that is silently ignored, such as `then` for `do`, turns a
 * mistake into a wrong result. Public methods check once; internal calls do not.
 */
import { asksForMissing, hintFor, isUnrelated, REMOVED } from './foreign-words.ts'
import { describe, isRecord, KINDS } from './kinds.ts'

/** A kind of value, a list of the allowed values, or the shape of a nested object. */
type Kind<Value> = keyof typeof KINDS | readonly Value[] | Shape

/** The kind of each field of `Type`. The compiler rejects a missing field and a surplus one. */
export type Fields<Type> = {
  readonly [
    Name in keyof Type as [NonNullable<Type[Name]>] extends [`use ${string} instead`] ? never : Name
  ]-?: Kind<Type[Name]>
}

/** Whether an unknown word may be ignored. */
type Tolerance = (word: string, given: object) => boolean

/** The fields that an object may have. Create one with `optionsShape`, `dataShape`, `settingsShape` or `openShape`. */
export class Shape {
  readonly #place: string
  readonly #kinds: ReadonlyMap<string, Kind<unknown>>
  readonly #tolerates: Tolerance
  /** The removed names that one of the fields has replaced. */
  readonly #removed: readonly (readonly [word: string, replacement: string])[]

  constructor(place: string, fields: Readonly<Record<string, Kind<unknown>>>, tolerates: Tolerance) {
    this.#place = place
    this.#kinds = new Map(Object.entries(fields))
    this.#tolerates = tolerates
    this.#removed = [...REMOVED].filter(([, replacement]) => replacement in fields)
  }

  /**
   * Undefined counts as absent, both for the object and for its fields. So does an unknown word that is null.
   *
   * @throws TypeError that names the mistake and, if it can be guessed, the right word
   */
  check(given: unknown): void {
    if (given === undefined) return
    if (!isRecord(given))
      throw new TypeError(`${this.#place} must be an object, not ${shown(this.#place, given)}`)
    // Read by name, because `for...in` misses the getters of a class.
    for (const [word, replacement] of this.#removed)
      if ((given[word] ?? null) !== null)
        throw new TypeError(`"${word}" in ${this.#place} was removed; use "${replacement}" instead`)
    for (const word in given) {
      const kind = this.#kinds.get(word)
      if (kind === undefined && this.#tolerates(word, given)) continue
      const value = given[word]
      if (value === undefined || (value === null && kind === undefined)) continue
      if (kind === undefined)
        throw new TypeError(`unknown "${word}" in ${this.#place}; ${hintFor(word, [...this.#kinds.keys()])}`)
      this.#checkValue(word, kind, value)
    }
  }

  /**
   * Like `check`, for a method that returns a promise but is not `async`: `return SHAPE.rejection(options) ?? work()`.
   */
  rejection(given: unknown): Promise<never> | undefined {
    try {
      this.check(given)
      return undefined
    } catch (error) {
      return Promise.reject(error)
    }
  }

  #checkValue(word: string, kind: Kind<unknown>, value: unknown): void {
    // A falsy value turns a nested setting off, as in `credentials: password && { username, password }`.
    if (kind instanceof Shape) return kind.check(value || undefined)
    if (typeof kind === 'string' ? KINDS[kind].has(value) : value === null || kind.includes(value)) return
    const expected = typeof kind === 'string' ? KINDS[kind].text : `one of ${kind.map(describe).join(', ')}`
    throw new TypeError(`"${word}" in ${this.#place} must be ${expected}, not ${shown(word, value)}`)
  }
}

/** Describes a wrong value, but only by its type if it may be a secret. */
function shown(name: string, value: unknown): string {
  const isPlain = typeof value === 'string' || typeof value === 'number'
  return isPlain && /^(?:credentials|password|token|passphrase)$/.test(name)
    ? `a ${typeof value}`
    : describe(value)
}

/**
 * Checks a required argument.
 *
 * @param name its name in the error message
 * @throws TypeError
 */
export function checkArgument(name: string, kind: keyof typeof KINDS, value: unknown): void {
  const { has, text } = KINDS[kind]
  if (value === null || !has(value)) throw new TypeError(`${name} must be ${text}, not ${describe(value)}`)
}

/** The fields of `Limits`. */
export const LIMITS = { signal: 'signal', timeoutMs: 'number' } as const

/** The options of writes and locks. A call that stores nothing can ignore them. */
export const WRITE_WORDS = ['ttl', 'lease', 'keepLease', 'previous', 'holding'] as const

/** An entry or another result may be passed to a read for its `revision`. */
const RESULT_WORDS = 'key value created version type events gap deleted succeeded results'.split(' ')

const UNRELATED_WORDS_MAX = 100

/**
 * The options of a call. An object may be passed for its `signal`. Then the other fields of an instance of a class, such
 * as a lock or a web framework's request, are ignored, and those of a plain object unless they resemble an option.
 *
 * @param call the method's name in error messages
 * @param ignored options of other calls that cannot change the result of this one, so that one object can be passed
 *   to both. `timeoutMs` and `serializable` always count as such
 */
export function optionsShape<Options>(
  call: string,
  fields: Fields<Options>,
  ignored: readonly string[] = [],
): Shape {
  const words = new Set([...ignored, 'timeoutMs', 'serializable'])
  const names = Object.keys(fields).filter((name) => name !== 'signal')
  // Remembered, because comparing a word with all others takes longer than the rest of a call.
  const unrelated = new Set<string>()
  return new Shape(`the options of ${call}`, fields, (word, given) => {
    if (words.has(word) || isInstance(given)) return true
    if ('revision' in fields && 'revision' in given && RESULT_WORDS.includes(word)) return true
    if (!('signal' in given)) return false
    if (unrelated.has(word)) return true
    if (!isUnrelated(word, names)) return false
    if (unrelated.size < UNRELATED_WORDS_MAX) unrelated.add(word)
    return true
  })
}

/**
 * For a call that has no options although a similar one has. An index, as `map` passes it, is ignored.
 *
 * @throws TypeError
 */
export function checkNoOptions(call: string, surplus: unknown): void {
  if (isRecord(surplus)) optionsShape(call, {}, ['signal']).check(surplus)
}

/** Checks the options of a call that has no others than `Limits` and stores no key. @throws TypeError */
export function checkLimits(call: string, limits: unknown): void {
  if (limits !== undefined) optionsShape(call, LIMITS, WRITE_WORDS).check(limits)
}

/**
 * An object in which every word counts, such as a step of a transaction.
 *
 * @param place its name in error messages
 */
export function dataShape<Data>(place: string, fields: Fields<Data>, ignored: readonly string[] = []): Shape {
  return new Shape(place, fields, (word) => ignored.includes(word))
}

/**
 * An object that may come from a configuration file and hold the application's own settings too, such as the options
 * of a client. A word is rejected only if it stands for a setting that is missing.
 *
 * @param rejected words that are always rejected, because ignoring them would be unsafe
 */
export function settingsShape<Settings>(
  fields: Fields<Settings>,
  place = "the client's options",
  rejected: readonly string[] = [],
): Shape {
  const names = Object.keys(fields)
  return new Shape(
    place,
    fields,
    (word, given) => !rejected.includes(word) && !asksForMissing(word, given, names),
  )
}

/** An object of which only `fields` are checked. Other words are ignored, unless one of `fields` has replaced them. */
export function openShape<Options>(place: string, fields: Fields<Options>): Shape {
  return new Shape(place, fields, () => true)
}

/** Does not compare with `Object.prototype`, which is another object in a `vm` context such as Jest's. */
function isInstance(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype !== null && Object.getPrototypeOf(prototype) !== null
}
