/** The environment variables that set the length and the seeds of a test run. tests/README.md documents them. */
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { checkInternalErrors } from './internal-errors.ts'

/** Whether every case runs at full length, and a missing program is a failure instead of a reason to skip. */
export const inCi = process.env['CI'] === 'true'

/** Whether this is a plain `npm test`, which uses no external programs, so that its duration does not depend on what is installed. */
export const isQuickRun = process.env['ETCD_TS_QUICK'] === '1'

/** The size of a case (operations, kills, seeds, milliseconds of load) with and without `CI=true`. */
export interface Length {
  readonly ci: number
  readonly local: number
  /** Replaces `ci` in the long tier. */
  readonly long?: number
}

const scale = Number(process.env['ETCD_TS_SCALE'] || 1)
if (!(scale > 0)) throw new Error('ETCD_TS_SCALE must be a positive number')

/** Whether `ETCD_TS_SCALE` is set, as by `npm run test:long`. That adds the long tier. */
export const isScaled = Boolean(process.env['ETCD_TS_SCALE'])

/**
 * The options of a test or suite that belongs to a later tier than its file. Spread them last: `{ skip, ...tier('long') }`.
 *
 * @param applies false leaves the test in the tier of its file, as for one column of a matrix: `tier('long', release !== '3.7')`
 */
export function tier(name: 'long', applies = true): { readonly only?: true; readonly skip?: string } {
  if (!applies) return {}
  if (!isScaled) return { skip: `npm run test:${name} runs it` }
  // `--long-cases` passes this flag. Even without it, Node would leave out every test that lacks `only`.
  return process.execArgv.includes('--test-only') ? { only: true } : {}
}

/** The size of a case in this run: `length` times `ETCD_TS_SCALE`, rounded up. */
export function count({ ci, local, long = ci }: Length): number {
  const full = isScaled ? long : ci
  return Math.ceil((inCi ? full : local) * scale)
}

const chosenSeeds = process.env['ETCD_TS_SEED']?.split(',').map(Number) ?? []
if (!chosenSeeds.every((seed) => Number.isInteger(seed) && seed >= 0))
  throw new Error('ETCD_TS_SEED must be a comma-separated list of non-negative integers')

/** Whether `ETCD_TS_SEED` is set. */
export const hasChosenSeed = chosenSeeds.length > 0

/** The seed of a case that runs only one: `ETCD_TS_SEED`, or 1. */
export const firstSeed = chosenSeeds[0] ?? 1

interface SeedCount extends Length {
  /** The long run starts at a high seed. It also tries those after CI's, up to this one. */
  readonly lowMax?: number
}

function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i)
}

/**
 * The seeds of a case that runs several: `count(length)` consecutive ones, starting at `firstSeed`. If `ETCD_TS_SEED` is set and
 * `ETCD_TS_SCALE` is not, exactly the seeds that it lists.
 */
export function seeds(length: SeedCount): readonly number[] {
  if (hasChosenSeed && !process.env['ETCD_TS_SCALE']) return chosenSeeds
  const { ci, lowMax = ci } = length
  const low = range(ci + 1, lowMax).filter((seed) => seed < firstSeed)
  return [...range(firstSeed, firstSeed + count(length) - 1), ...low]
}

/** Prints an event of a simulation. Undefined unless `ETCD_TS_TRACE=1`. */
export const trace =
  process.env['ETCD_TS_TRACE'] === '1' ? (text: string) => void process.stdout.write(`${text}\n`) : undefined

/**
 * Runs a seeded case, and wraps its error in one that gives the command to replay it.
 * @param variables further environment variables that the replay needs
 */
export async function underSeed<T>(
  seed: number,
  run: () => T | Promise<T>,
  variables: Readonly<Record<string, number>> = {},
): Promise<T> {
  // Several test files may share this process, so `argv` does not identify the caller.
  const place = new Error().stack?.match(/file:.*\.test\.ts/)?.[0]
  try {
    const result = await run()
    checkInternalErrors()
    return result
  } catch (cause) {
    const settings = Object.entries({
      ...(inCi && { CI: true }),
      ...(isScaled && { ETCD_TS_SCALE: scale }),
      ETCD_TS_SEED: seed,
      ...variables,
    }).map(([name, value]) => `${name}=${value}`)
    const path = place === undefined ? (process.argv[1] ?? '') : fileURLToPath(place)
    const file = relative('', path)
    throw new Error(`seed ${seed} fails; to repeat it: ${settings.join(' ')} npm test -- ${file}`, { cause })
  }
}
