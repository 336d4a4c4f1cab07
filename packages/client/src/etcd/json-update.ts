/**
 * What `update` stores with `json(schema)`. Its function sees the schema's output, but the schema's input is stored, and
 * a schema cannot be run backwards. So the function's changes are merged into the stored JSON, and the result is
 * verified by reading it.
 */
type Fields = Readonly<Record<string, unknown>>
type Path = readonly (string | number)[]

const ADVICE = 'update the stored JSON through json() without a schema, or use put with ifRevision'

/**
 * @param read applies the schema, and throws if that rejects the value
 * @param after what the function has returned
 * @returns the value to serialize
 * @throws TypeError if the update would change more than the function did
 */
export function updatedJson(read: (input: unknown) => unknown, text: string, after: unknown): unknown {
  const stored: unknown = JSON.parse(text)
  // Read anew, because the function, or the schema itself, may have modified its argument.
  const before = read(JSON.parse(text))
  const reread = (input: unknown): unknown => attempt(() => read(JSON.parse(JSON.stringify(input))))
  const merged = merge(stored, before, after, [])
  let wrong: Path | undefined
  // A schema that sorts or restructures its input defeats the merge.
  for (const candidate of hasUnknownFields(stored, before) ? [merged] : [merged, after]) {
    const result = reread(candidate)
    if (result === INVALID) continue
    wrong = wrongPart([result, after, before, reread(after), reread(result), reread(candidate)], [])
    if (wrong === undefined) return checkIntegers(text, candidate)
  }
  // The caller reports why the schema rejects it.
  if (wrong === undefined) return merged
  throw new TypeError(
    `the schema transforms ${nameOf(wrong)}, so it would not be read back as given; ${ADVICE}`,
  )
}

function merge(stored: unknown, before: unknown, after: unknown, path: Path): unknown {
  const [from, to] = [fieldsOf(before), fieldsOf(after)]
  if (isPlain(stored) && from !== undefined && to !== undefined) {
    const mergeField = (name: string): unknown =>
      merge(at(stored, name), at(from, name), at(to, name), [...path, name])
    return Object.fromEntries(
      namesOf(stored, to)
        .map((name) => [name, mergeField(name)])
        .filter(([, value]) => value !== undefined),
    )
  }
  if (isSame(before, after)) return stored
  if (!(Array.isArray(stored) && Array.isArray(before) && Array.isArray(after))) return after
  if (stored.length === before.length) return mergeArrays(stored, before, after, path)
  // The schema filters the array, so indexes do not tell which stored element is which.
  const known = Object.fromEntries(before.flatMap((element) => Object.entries(fieldsOf(element) ?? {})))
  if (before.length > 0 && stored.some((element) => hasUnknownFields(element, known))) throw lossError(path)
  return after
}

/** An unchanged element is found wherever it has moved, and a changed one by its index. */
function mergeArrays(stored: unknown[], before: unknown[], after: unknown[], path: Path): unknown[] {
  const textOf = (element: unknown): unknown => attempt(() => JSON.stringify(element, asText))
  const isResized = after.length !== before.length
  const sources = after.map((element, i) => (!isResized && isSame(before[i], element) ? i : undefined))
  const byText = new Map<unknown, number[]>()
  for (let i = before.length - 1; i >= 0; i--) {
    const text = textOf(before[i])
    if (!byText.has(text)) byText.set(text, [])
    if (sources[i] === undefined) byText.get(text)!.push(i)
  }
  after.forEach((element, i) => (sources[i] ??= byText.get(textOf(element))?.pop()))
  const gone = new Set([...byText.values()].flat())
  const added = [...after.keys()].filter((i) => sources[i] === undefined)
  const isClear = added.length === 0 || (added.length === 1 && gone.size === 1 && gone.has(added[0]!))
  const hasUnknown = (i: number): boolean => hasUnknownFields(stored[i], before[i])
  if (!isClear && [...gone].some(hasUnknown)) throw lossError(path)
  // Of two elements that differ only in unknown fields, the function may have removed either.
  const keptTexts = new Set(after.map(textOf))
  const isAmbiguous = (text: unknown, i: number): boolean => {
    const [twin = i] = byText.get(text)!
    return keptTexts.has(text) && !isSame(stored[i], stored[twin]) && [i, twin].some(hasUnknown)
  }
  if (isResized && before.map(textOf).some(isAmbiguous)) throw lossError(path)
  return after.map((element, i) => {
    const source = sources[i] ?? (gone.has(i) ? i : undefined)
    return source === undefined ? element : merge(stored[source], before[source], element, [...path, i])
  })
}

/** Lets `JSON.stringify` tell apart what schemas commonly return, and ignore the order of fields. */
function asText(_name: string, value: unknown): unknown {
  if (typeof value === 'bigint') return `${value}n`
  if (isPlain(value))
    return Object.fromEntries(
      Object.keys(value)
        .toSorted()
        .map((name) => [name, value[name]]),
    )
  return value instanceof Map || value instanceof Set ? [...value] : value
}

function lossError(path: Path): TypeError {
  return new TypeError(
    `changed elements of ${nameOf(path)} would lose fields that the schema does not know; let the schema keep unknown fields, ${ADVICE}`,
  )
}

function hasUnknownFields(stored: unknown, read: unknown): boolean {
  const output = fieldsOf(read) ?? read
  if (!areAlike(stored, output)) return false
  return Object.entries(stored).some(
    ([name, value]) => !Object.hasOwn(output as Fields, name) || hasUnknownFields(value, at(output, name)),
  )
}

/**
 * Finds a part of `result` that the function may not have meant. It may differ from `after` only where the function has
 * plainly returned input for the schema: nothing, another type, the stored value, or something to be normalized.
 *
 * @param parts `asInput` is the schema's output for `after`, `twice` that for `result`, and `again` a second `result`
 */
function wrongPart(parts: readonly unknown[], path: Path): Path | undefined {
  // The fields of an instance may not be all of its state, so they count only if they are valid input.
  const views = parts[3] === INVALID ? parts : parts.map((part) => fieldsOf(part) ?? part)
  const [result, after, before, asInput, twice, again] = views
  if (areAlike(result, after)) {
    for (const name of namesOf(result, after as Fields)) {
      const wrong = wrongPart(
        views.map((part) => at(part, name)),
        [...path, name],
      )
      if (wrong !== undefined) return wrong
    }
    return undefined
  }
  if (isSame(result, after)) return undefined
  if (asInput === INVALID || (result === undefined) !== (asInput === undefined)) return path
  if (typeof result !== typeof after || typeof result === 'object') return undefined
  // The schema makes this up on each read, for example from the clock.
  if (result !== again) return undefined
  const isNormalized = twice === INVALID ? typeof result === 'string' : result === twice
  return result === asInput && (result === before || isNormalized) ? undefined : path
}

/** Programs in other languages write integers that `JSON.parse` rounds. */
function checkIntegers(text: string, value: unknown): unknown {
  const numbersIn = (json: string): string[] =>
    json
      .replace(/\\./g, '')
      .replace(/"[^"]*"/g, '')
      .match(/\d[\d.e+-]*/gi) ?? []
  const rounded = numbersIn(text).filter(
    (digits) => /^\d{16,}$/.test(digits) && String(Number(digits)) !== digits,
  )
  if (rounded.length === 0) return value
  const kept = new Set(numbersIn(JSON.stringify(value)))
  const lost = rounded.find((digits) => kept.has(String(Number(digits))))
  if (lost !== undefined)
    throw new TypeError(`the stored integer ${lost} would be rounded; update the value as text`)
  return value
}

const INVALID = Symbol('invalid')

function attempt(work: () => unknown): unknown {
  try {
    return work()
  } catch {
    return INVALID
  }
}

/** An instance of another class may have private state, so it equals only itself. */
function isSame(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (Array.isArray(one) && Array.isArray(other) && one.length !== other.length) return false
  if (areAlike(one, other))
    return namesOf(one, other as Fields).every((name) => isSame(at(one, name), at(other, name)))
  if (!(one instanceof Object && other instanceof Object) || one.constructor !== other.constructor)
    return false
  if (one instanceof Map || one instanceof Set) return isSame([...one], [...(other as typeof one)])
  return 'toJSON' in one && JSON.stringify(one) === JSON.stringify(other)
}

/** Whether both are arrays, or both plain objects. */
function areAlike(one: unknown, other: unknown): one is Fields {
  return (Array.isArray(one) && Array.isArray(other)) || (isPlain(one) && isPlain(other))
}

/** The fields that JSON has of a plain object, or of an instance of a class that has any. */
function fieldsOf(value: unknown): Fields | undefined {
  if (isPlain(value)) return value
  if (Object.prototype.toString.call(value) !== '[object Object]') return undefined
  const fields = (value as { toJSON?: () => unknown }).toJSON?.() ?? { ...(value as Fields) }
  return isPlain(fields) && Object.keys(fields).length > 0 ? fields : undefined
}

function isPlain(value: unknown): value is Fields {
  return (
    typeof value === 'object' &&
    value !== null &&
    Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) === null
  )
}

function at(value: unknown, name: string): unknown {
  if (value === INVALID) return INVALID
  return typeof value === 'object' && value !== null && Object.hasOwn(value, name)
    ? (value as Fields)[name]
    : undefined
}

function namesOf(one: Fields, other: Fields): string[] {
  return Object.keys({ ...one, ...other })
}

function nameOf(path: Path): string {
  return path.length === 0 ? 'the value' : path.join('.')
}
