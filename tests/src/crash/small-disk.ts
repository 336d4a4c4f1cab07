// Real file systems that are small enough to fill.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, mkdirSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { isDiskFull } from '@etcd-ts/platform'
import { freeAfter, inCi, makeTempDir } from '@etcd-ts/testkit'

export const MIB = 1024 * 1024

export class SmallDisk {
  readonly path: string
  readonly #filler: string

  private constructor(path: string) {
    this.path = path
    this.#filler = join(path, 'filler')
  }

  /** Mounts a file system until the end of the test. @returns undefined, and skips the test, if that is not allowed */
  static mount(t: TestContext, type: 'tmpfs' | 'ext4' | 'btrfs', sizeBytes: number): SmallDisk | undefined {
    const directory = makeTempDir(t, 'small-disk')
    const [path, image] = [join(directory, 'mount'), join(directory, 'image')]
    const run = (command: string, ...args: string[]): void =>
      void execFileSync(command, args, { stdio: 'pipe' })
    mkdirSync(path)
    try {
      if (type === 'tmpfs') run('mount', '-t', 'tmpfs', '-o', `size=${sizeBytes}`, 'tmpfs', path)
      else {
        writeFileSync(image, '')
        truncateSync(image, sizeBytes)
        run(`mkfs.${type}`, '-q', ...(type === 'ext4' ? ['-b', '4096'] : []), image)
        run('mount', '-o', type === 'ext4' ? 'loop,noinit_itable' : 'loop', image, path)
      }
    } catch (error) {
      if (inCi && (error as NodeJS.ErrnoException).code === 'ENOENT') throw error
      t.skip(`${type} cannot be mounted here`)
      return undefined
    }
    freeAfter(t, () => run('umount', '--lazy', path))
    return new SmallDisk(path)
  }

  /** Takes all space but `freeBytes`, as another process might. */
  fill(freeBytes = 0): void {
    const { bavail, bsize } = statfsSync(this.path)
    let leftBytes = freeBytes === 0 ? Infinity : bavail * bsize - freeBytes
    for (let chunkBytes = MIB; chunkBytes >= 4096; chunkBytes /= 16) {
      try {
        for (; leftBytes >= chunkBytes; leftBytes -= chunkBytes)
          appendFileSync(this.#filler, Buffer.alloc(chunkBytes))
      } catch (error) {
        // Smaller writes may still fit.
        if (!isDiskFull(error)) throw error
      }
    }
  }

  /** Runs `work` under `fsfreeze`. The shell thaws the disk when its input ends, so also if this process is killed. */
  async whileFrozen(work: () => Promise<void>): Promise<void> {
    const script = 'fsfreeze -f "$0" && echo && read line; fsfreeze -u "$0"'
    const shell = spawn('sh', ['-c', script, this.path], { detached: true })
    const exited = once(shell, 'exit')
    try {
      await Promise.race([once(shell.stdout, 'data'), exited])
      if (shell.exitCode !== null) throw new Error(`cannot freeze ${this.path}`)
      await work()
    } finally {
      shell.stdin.destroy()
      await exited
    }
  }

  free(): void {
    rmSync(this.#filler)
  }
}
