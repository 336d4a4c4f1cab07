import { milliseconds } from '@etcd-ts/api'
import { dataPaths, isMemberRunning } from '@etcd-ts/data-dir'
import { systemClock } from '@etcd-ts/platform'
import type { FlagSet } from '../cli/flags.ts'

const LOOK_EVERY_MS = 200

/** Waits for members that still run on data directories, if `--timeout` asks for it. The work that follows refuses those that go on. */
export async function waitUntilStopped(flags: FlagSet, ...dataDirs: readonly string[]): Promise<void> {
  if (!flags.changed('timeout')) return
  const limitMs = milliseconds(flags.integer('timeout'))
  const endMs = limitMs === 0 ? Infinity : systemClock.monotonicMs() + limitMs
  for (const dataDir of dataDirs) {
    const paths = dataPaths(dataDir)
    while (isMemberRunning(paths) && systemClock.monotonicMs() < endMs) await systemClock.sleep(LOOK_EVERY_MS)
  }
}
