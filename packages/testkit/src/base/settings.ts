/**
 * What the environment says about a run of the tests: how much each case does, and which seeds it tries.
 * tests/README.md lists the variables.
 */
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Whether every case runs at full length, and a missing program is a failure instead of a reason to skip. */
export const inCi = process.env['CI'] === 'true'

/** The option `skip` of a case that takes long for what it adds: it runs in CI. */
export const skipLong = inCi ? false : 'takes long; CI=true runs it'

/** How much a case does: in CI, where the tests may take half an hour, and where somebody waits for the result. */
export interface Length {
  readonly ci: number
  readonly local: number
}

const byLength = ({ ci, local }: Length): number => (inCi ? ci : local)

/** How much a case does: the whole number in the environment variable `name`, else what `length` says. */
export function count(name: string, length: Length): number {
  const text = process.env[name]
  return text ? wholeNumber(name, text) : byLength(length)
}

function wholeNumber(name: string, text: string): number {
  const value = Number(text)
  if (!Number.isInteger(value) || value < 0) throw new Error(`${name}=${text} is not a whole number`)
  return value
}

/** Seeds from the environment. Each name but the first once chose those of a single file. */
const chosenSeeds = [
  'ETCD_TS_SEED',
  'ETCD_TS_DIFF_SEEDS',
  'ETCD_TS_V2_DIFF_SEEDS',
  'ETCD_TS_V2_AUTH_SEEDS',
  'RAFT_SEED',
  'FUZZ_SEED',
].flatMap((name) => process.env[name]?.split(',').map((text) => wholeNumber(name, text)) ?? [])

/** Whether `ETCD_TS_SEED` chooses the seeds. */
export const hasChosenSeed = chosenSeeds.length > 0

/** The seed of a case that has only one: `ETCD_TS_SEED`, else 1. */
export const firstSeed = chosenSeeds[0] ?? 1

/**
 * The seeds of a case that tries several: those in `ETCD_TS_SEED`, separated by commas, else as many as `length` says,
 * from 1 on.
 * @param countName an environment variable that asks for another number of seeds; `ETCD_TS_SEED` is then the first of them
 */
export function seeds(length: Length, countName?: string): readonly number[] {
  const countText = countName === undefined ? undefined : process.env[countName]
  if (hasChosenSeed && !countText) return chosenSeeds
  const total = countName === undefined ? byLength(length) : count(countName, length)
  return Array.from({ length: total }, (_, i) => firstSeed + i)
}

/** Prints what happens in a simulation if `ETCD_TS_TRACE=1` asks for it, else undefined. */
export const trace =
  process.env['ETCD_TS_TRACE'] === '1' ? (text: string) => void process.stdout.write(`${text}\n`) : undefined

/**
 * Runs a case that a seed decides. An error then begins with the command that repeats the case.
 * @param variables what else that command has to set
 */
export async function underSeed<T>(
  seed: number,
  run: () => T | Promise<T>,
  variables: Readonly<Record<string, number>> = {},
): Promise<T> {
  // The program that runs may import several files.
  const place = new Error().stack?.match(/file:.*\.test\.js/)?.[0]
  try {
    return await run()
  } catch (cause) {
    const settings = Object.entries({ ETCD_TS_SEED: seed, ...variables }).map(
      ([name, value]) => `${name}=${value}`,
    )
    const path = place === undefined ? (process.argv[1] ?? '') : fileURLToPath(place)
    const file = relative('', path).replace(/\bdist\b(.*)\.js$/, 'src$1.ts')
    throw new Error(`seed ${seed} fails; to repeat it: ${settings.join(' ')} npm test -- ${file}`, { cause })
  }
}
