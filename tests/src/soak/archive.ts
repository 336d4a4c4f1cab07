/** Rarely used keys, which make the database larger than the memory of one member. */
import { randomBytes } from 'node:crypto'
import type { Client } from '@etcd-ts/client'
import { MEBIBYTE } from '../common/process-memory.ts'
import { change, get, list } from './objects.ts'
import { type Run, pause, times } from './run.ts'
import { inform } from './watchers.ts'

export const SMALL_MEMBER_BYTES = 320 * MEBIBYTE

/** 600 prefixes with 40 such values each are 366 MiB. */
const VALUE_BYTES = 16_000
const PREFIXES = Array.from({ length: 600 }, (_, i) => `/archive/${i}/`)
const WATCHED_PREFIXES = PREFIXES.slice(0, 50)
const keysUnder = (prefix: string): string[] => Array.from({ length: 40 }, (_, i) => `${prefix}${i}`)

const WORKERS = 4
const MEAN_GAP_MS = 200

export async function createArchive(run: Run, client: Client): Promise<void> {
  const keys = PREFIXES.flatMap(keysUnder)
  await times(8, async () => {
    for (let key = keys.pop(); key !== undefined; key = keys.pop())
      await change(run, client, key, randomBytes(VALUE_BYTES))
  })
}

/** Gets and lists keys from the whole archive, and updates those that are watched with `prev_kv`. */
export function useArchive(run: Run, client: Client): Promise<void> {
  const { random, stop } = run
  const keyIn = (prefix: string): string => random.pick(keysUnder(prefix))
  // In turn, so that each watcher has an event about every 13 s. Random picks leave some without one for longer than the
  // history is kept, and such a watcher fails as compacted if it has to reconnect: see known-issues.md.
  let updates = 0
  const nextWatched = (): string => WATCHED_PREFIXES[updates++ % WATCHED_PREFIXES.length]!
  const steps: [weight: number, step: () => Promise<unknown>][] = [
    [70, () => get(run, client, keyIn(random.pick(PREFIXES)))],
    [10, () => list(run, client, random.pick(PREFIXES))],
    [20, () => change(run, client, keyIn(nextWatched()), randomBytes(VALUE_BYTES))],
  ]
  return times(WORKERS, async () => {
    while (await pause(2 * MEAN_GAP_MS * random.fraction(), stop)) await random.weighted(steps)()
  })
}

export const watchArchive = (run: Run, client: Client): Promise<void> => inform(run, client, WATCHED_PREFIXES)
