// @ts-check
// A member's slow volume: an ext4 image, on a loop device that slow-volume.c serves.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { started } from '../started.mjs'

const SOURCE = fileURLToPath(new URL('slow-volume.c', import.meta.url))
const PROGRAM = fileURLToPath(new URL('../out/slow-volume', import.meta.url))
/** The default of Linux. It is also how much a page fault reads. */
const READ_AHEAD_KIB = 128
const CONTROL_FIELDS = 5

/** @type {(program: string, ...args: string[]) => string} */
const run = (program, ...args) => execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' }).trim()

export function compileVolume() {
  mkdirSync(dirname(PROGRAM), { recursive: true })
  run('cc', '-std=gnu23', '-O2', '-o', PROGRAM, SOURCE)
}

/** Creates a sparse image with the contents of a directory. @type {(directory: string, image: string, bytes: number) => void} */
export function createImage(directory, image, bytes) {
  // Lazy initialization would write to the volume during the measurement.
  const options = ['-q', '-F', '-b', '4096', '-N', '1024', '-E', 'lazy_itable_init=0,lazy_journal_init=0']
  run('mkfs.ext4', ...options, '-d', directory, image, `${Math.ceil(bytes / 2 ** 20)}M`)
}

/** Begins without limits, and is unmounted when the process exits. It never changes its image. */
export class Volume {
  #directory = mkdtempSync(join(tmpdir(), 'bench-volume-'))
  #control = join(this.#directory, 'control')
  #isMounted = false
  mountPoint = join(this.#directory, 'files')

  /** @param {string} image */
  constructor(image) {
    started.push(this)
    const fuse = join(this.#directory, 'fuse')
    for (const each of [fuse, this.mountPoint]) mkdirSync(each)
    writeFileSync(this.#control, new BigInt64Array(CONTROL_FIELDS))
    run(PROGRAM, image, fuse, this.#control)
    // The loop device and the FUSE mount are released right away, so that they go when the file system does.
    try {
      const device = run('losetup', '--find', '--show', '--direct-io=on', join(fuse, 'disk'))
      try {
        writeFileSync(`/sys/block/${basename(device)}/queue/read_ahead_kb`, String(READ_AHEAD_KIB))
        run('mount', '-t', 'ext4', '-o', 'noatime', device, this.mountPoint)
        this.#isMounted = true
      } finally {
        run('losetup', '--detach', device)
      }
    } finally {
      run('umount', '--lazy', fuse)
    }
  }

  /** @param {{ iops: number, bytesPerSecond: number, readLatencyMs: number }} limits 0 for none */
  limit({ iops, bytesPerSecond, readLatencyMs }) {
    const fields = [iops, bytesPerSecond, Math.round(readLatencyMs * 1000)]
    writeFileSync(this.#control, BigInt64Array.from(fields, BigInt), { flag: 'r+' })
  }

  /** What has been read so far. */
  counters() {
    const control = readFileSync(this.#control)
    return { reads: Number(control.readBigInt64LE(24)), bytes: Number(control.readBigInt64LE(32)) }
  }

  kill() {
    if (!this.#isMounted) return
    this.limit({ iops: 0, bytesPerSecond: 0, readLatencyMs: 0 })
    // The member has been killed, but may not have gone yet.
    run('umount', '--lazy', this.mountPoint)
  }

  remove() {
    rmSync(this.#directory, { recursive: true })
  }
}
