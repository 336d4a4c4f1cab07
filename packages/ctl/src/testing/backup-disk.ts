/** Disk faults for a backup directory: corrupt files, and a disk that fills up under a backup in this process. */
import { readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { systemDisk } from '@etcd-ts/platform'
import { type Scope, type SeededRandom, freeAfter } from '@etcd-ts/testkit'

/** Unless it is the newest, a change file without its header and length record looks like one that was never written. */
const HEAD_BYTES = 65

export interface Damage {
  readonly name: string
  /** For messages. */
  readonly text: string
  undo(): void
}

/** Flips a bit in one of the files of a backup, zeroes a sector of it, truncates, replaces or deletes it. */
export function damageFile(folder: string, random: SeededRandom): Damage {
  const suffix = random.chance(0.3) ? '.db' : '.changes'
  const names = readdirSync(folder)
    .filter((name) => name.endsWith(suffix))
    .sort()
  const name = random.chance(0.5) ? names.at(-1)! : random.pick(names)
  const path = join(folder, name)
  const whole = readFileSync(path)
  const undo = (): void => writeFileSync(path, whole)
  const isNewestChanges = suffix === '.changes' && name === names.at(-1)
  const kind = random.pick(['flip', 'zero', 'truncate', 'replace', 'delete'] as const)
  if (kind === 'delete') {
    if (!isNewestChanges) return damageFile(folder, random)
    rmSync(path)
    return { name, text: `deletion of ${name}`, undo }
  }
  if (kind === 'replace') {
    const other = random.pick(names)
    // Snapshots of one revision are interchangeable.
    if (other === name || (suffix === '.db' && other.endsWith(name.slice(name.indexOf('-')))))
      return damageFile(folder, random)
    writeFileSync(path, readFileSync(join(folder, other)))
    return { name, text: `copy of ${other} over ${name}`, undo }
  }
  // Large records would otherwise take nearly all hits.
  const from = kind === 'flip' || isNewestChanges ? 0 : HEAD_BYTES
  const near = Math.min(random.pick([200, 2000, Infinity]), whole.length - from)
  const at = random.chance(0.5) ? from + random.below(near) : whole.length - 1 - random.below(near)
  const bytes = Buffer.from(kind === 'truncate' ? whole.subarray(0, at) : whole)
  if (kind === 'flip') bytes[at]! ^= 1 << random.below(8)
  if (kind === 'zero') bytes.fill(0, at, Math.min(at + 512, bytes.length))
  if (bytes.equals(whole)) return damageFile(folder, random)
  writeFileSync(path, bytes)
  return { name, text: `${kind} at ${at} of ${whole.length} in ${name}`, undo }
}

interface Shortage {
  /** The files that cannot grow beyond `roomBytes` in all. */
  readonly paths: RegExp
  readonly code: 'ENOSPC' | 'EDQUOT'
  roomBytes: number
}

/** Stands in for the disk below a directory, until the scope ends. */
export class FillingDisk {
  /** The number of calls that have failed. */
  rejections = 0
  readonly #root: string
  #shortage: Shortage | undefined

  constructor(scope: Scope, root: string) {
    this.#root = root
    const open = systemDisk.open.bind(systemDisk)
    const makeDirectory = systemDisk.makeDirectory.bind(systemDisk)
    const mocks = [
      mock.method(systemDisk, 'open', (...args: Parameters<typeof open>) => {
        const file = open(...args)
        const writeAt = file.writeAt.bind(file)
        file.writeAt = (bytes, at) => {
          const shortage = this.#shortageAt(file.path)
          if (shortage === undefined) return writeAt(bytes, at)
          const sizeBytes = file.size()
          const fitting = bytes.subarray(0, Math.max(0, sizeBytes + shortage.roomBytes - at))
          writeAt(fitting, at)
          shortage.roomBytes -= file.size() - sizeBytes
          if (fitting.length < bytes.length) throw this.#reject(shortage, 'write', file.path)
        }
        return file
      }),
      mock.method(systemDisk, 'makeDirectory', (...args: Parameters<typeof makeDirectory>) => {
        const shortage = this.#shortageAt(args[0])
        if (shortage !== undefined && !systemDisk.exists(args[0]))
          throw this.#reject(shortage, 'mkdir', args[0])
        makeDirectory(...args)
      }),
    ]
    freeAfter(scope, () => mocks.forEach((each) => each.mock.restore()))
  }

  limit(shortage: Shortage): void {
    this.#shortage = shortage
  }

  free(): void {
    this.#shortage = undefined
  }

  #shortageAt(path: string): Shortage | undefined {
    return path.startsWith(this.#root) && this.#shortage?.paths.test(path) ? this.#shortage : undefined
  }

  #reject({ code }: Shortage, syscall: string, path: string): Error {
    this.rejections++
    // As in Node, which has no name for EDQUOT.
    const name = code === 'EDQUOT' ? `Unknown system error -${constants.errno.EDQUOT}` : code
    const fields = { code: name, errno: -constants.errno[code], syscall, path }
    return Object.assign(new Error(`${name}: injected fault, ${syscall}`), fields)
  }
}
