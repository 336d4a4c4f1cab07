import { milliseconds } from '@etcd-ts/api'
import { dataPaths, isMemberRunning } from '@etcd-ts/data-dir'
import { systemClock } from '@etcd-ts/platform'
import type { FlagSet } from '../cli/flags.ts'

const POLL_INTERVAL_MS = 200

/**
 * With `--timeout`, waits for the members on these data directories to stop. The command that follows rejects any
 * that are still running.
 */
export async function waitUntilStopped(flags: FlagSet, ...dataDirs: readonly string[]): Promise<void> {
  if (!flags.changed('timeout')) return
  const limitMs = milliseconds(flags.integer('timeout'))
  const endMs = limitMs === 0 ? Infinity : systemClock.monotonicMs() + limitMs
  for (const dataDir of dataDirs) {
    const paths = dataPaths(dataDir)
    while (isMemberRunning(paths) && systemClock.monotonicMs() < endMs)
      await systemClock.sleep(POLL_INTERVAL_MS)
  }
}
