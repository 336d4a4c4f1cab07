import { existsSync, renameSync, writeFileSync } from 'node:fs'
import { machine } from 'node:os'
import { join } from 'node:path'
import { type Scope, makeTempDir, skipWithout } from '@etcd-ts/testkit'

const LIBRARY = `/usr/lib/${machine()}-linux-gnu/faketime/libfaketimeMT.so.1`

export const withoutFaketime = skipWithout(existsSync(LIBRARY), 'libfaketime')

/**
 * A wall clock for other processes. Unlike `clockStepsEnvironment`, libfaketime reaches all threads and OpenSSL. The monotonic
 * clock and the times of files stay right.
 */
export class WallClock {
  readonly #file: string

  constructor(scope: Scope) {
    this.#file = join(makeTempDir(scope, 'clock'), 'offset')
    this.set(0)
  }

  /** Steps the clock to this distance from the right time. */
  set(offsetSeconds: number): void {
    writeFileSync(`${this.#file}.new`, `${offsetSeconds < 0 ? '' : '+'}${offsetSeconds}`)
    renameSync(`${this.#file}.new`, this.#file)
  }

  /** Makes a command run on this clock. */
  wrap(command: readonly string[]): string[] {
    return [
      'env',
      `LD_PRELOAD=${LIBRARY}`,
      `FAKETIME_TIMESTAMP_FILE=${this.#file}`,
      'FAKETIME_NO_CACHE=1',
      'FAKETIME_DONT_FAKE_MONOTONIC=1',
      'FAKETIME_FORCE_MONOTONIC_FIX=0',
      'NO_FAKE_STAT=1',
      ...command,
    ]
  }
}
