// Real file systems that are small enough to fill, and can lose power.
import { execFileSync, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import {
  appendFileSync,
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
  statfsSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { isDiskFull, messageOf } from '@etcd-ts/platform'
import { freeAfter, inCi, makeTempDir } from '@etcd-ts/testkit'

export const MIB = 1024 * 1024

const PAGE_BYTES = 4096

type FileSystem = 'tmpfs' | 'ext4' | 'xfs' | 'btrfs'

/** Chooses the unsynced pages of each file that the kernel has written back before a power failure. */
export type WrittenBack = (page: number) => boolean

function run(command: string, ...args: string[]): string {
  return execFileSync(command, args, { stdio: 'pipe', encoding: 'utf8' }).trim()
}

export class SmallDisk {
  readonly path: string
  readonly #type: FileSystem
  readonly #image: string
  readonly #filler: string

  private constructor(directory: string, type: FileSystem) {
    this.path = join(directory, 'mount')
    this.#type = type
    this.#image = join(directory, 'image')
    this.#filler = join(this.path, 'filler')
  }

  /** Mounts a file system until the end of the test. @returns undefined, and skips the test, if that is not allowed */
  static mount(t: TestContext, type: FileSystem, sizeBytes: number): SmallDisk | undefined {
    const disk = new SmallDisk(realpathSync(makeTempDir(t, 'small-disk')), type)
    const [path, image] = [disk.path, disk.#image]
    mkdirSync(path)
    try {
      if (type === 'tmpfs') run('mount', '-t', 'tmpfs', '-o', `size=${sizeBytes}`, 'tmpfs', path)
      else {
        writeFileSync(image, '')
        truncateSync(image, sizeBytes)
        run(`mkfs.${type}`, '-q', ...(type === 'ext4' ? ['-b', '4096'] : []), image)
        disk.#mountImage()
      }
    } catch (error) {
      if (inCi && (error as NodeJS.ErrnoException).code === 'ENOENT') throw error
      t.skip(`${type} cannot be mounted here: ${messageOf(error).replaceAll('\n', ' ')}`)
      return undefined
    }
    freeAfter(t, () => void run('umount', '--lazy', path))
    return disk
  }

  #mountImage(): void {
    run('mount', '-o', this.#type === 'ext4' ? 'loop,noinit_itable' : 'loop', this.#image, this.path)
  }

  /**
   * Shuts ext4 or XFS down without flushing anything, and mounts it again. The processes that use it must have been killed.
   *
   * @param writtenBack if given, the journal is committed too, as by another program's sync, so names are ahead of data
   */
  cutPower(writtenBack?: WrittenBack): void {
    const root = openSync(this.path, 'r')
    try {
      // The shutdown stops whichever file system has the descriptor, which must never be the machine's own.
      const device = run('losetup', '--noheadings', '--output=NAME', '--associated', this.#image)
      if (!device.split('\n').some((name) => name !== '' && statSync(name).rdev === fstatSync(root).dev))
        throw new Error(`${this.path} is not the mount of ${this.#image}`)
      if (writtenBack !== undefined) this.#writeBack(writtenBack)
      execFileSync('xfs_io', ['-x', '-c', 'shutdown', '/proc/self/fd/3'], {
        stdio: ['ignore', 'pipe', 'pipe', root],
      })
    } finally {
      closeSync(root)
    }
    run('umount', this.path)
    this.#mountImage()
  }

  #writeBack(isChosen: WrittenBack): void {
    for (const name of readdirSync(this.path, { recursive: true, encoding: 'utf8' })) {
      const path = join(this.path, name)
      const stat = statSync(path)
      if (!stat.isFile()) continue
      const commands = []
      for (let at = 0; at < stat.size; at += PAGE_BYTES)
        if (isChosen(at / PAGE_BYTES)) commands.push('-c', `sync_range -w ${at} ${PAGE_BYTES}`)
      if (commands.length > 0) run('xfs_io', ...commands, '-c', 'sync_range -a 0 0', path)
    }
    run('xfs_io', '-f', '-c', 'fsync', join(this.path, randomUUID()))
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
