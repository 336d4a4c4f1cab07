/**
 * Loads the native addons of a standalone executable. The dynamic linker reads only files, so each addon is written to a file
 * whose name is removed before its first byte, and loaded through its descriptor in /proc. Nothing is left behind, and no other
 * user can replace it. O_TMPFILE would do the same, but the overlay file system of many containers lacks it.
 */
import { closeSync, openSync, unlinkSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { messageOf } from '../error-texts.ts'

export const ADDON_NAMES = ['lmdb', 'bcrypt', 'crc32', 'ffi'] as const
export type AddonName = (typeof ADDON_NAMES)[number]

export class AddonFiles {
  /** Where each unpacked addon can be opened. Its descriptor stays open, because the linker identifies a library by its path. */
  readonly paths: Record<string, string>
  readonly #bytesOf: (name: AddonName) => Buffer
  readonly #exports = new Map<AddonName, unknown>()

  constructor(bytesOf: (name: AddonName) => Buffer, paths: Readonly<Record<string, string>>) {
    this.#bytesOf = bytesOf
    this.paths = { ...paths }
  }

  /**
   * @returns the addon's exports
   * @throws Error with the code `ERR_UNSUPPORTED_SYSTEM`, whose message says why each directory has failed
   */
  load(name: AddonName): unknown {
    // A program with a database runs for long and starts threads. It must not depend on a directory that may be full or frozen
    // by then, and Node would unload an addon that only its threads have used.
    for (const each of name === 'lmdb' ? ADDON_NAMES : [name]) this.paths[each] ??= this.#unpack(each)
    if (!this.#exports.has(name)) this.#open(name, this.paths[name]!)
    return this.#exports.get(name)
  }

  #open(name: AddonName, path: string): void {
    const module = { exports: {} }
    process.dlopen(module, path)
    this.#exports.set(name, module.exports)
  }

  #unpack(name: AddonName): string {
    const failures: string[] = []
    // /dev/shm is in memory, and cannot be frozen. Any of these may be read-only or mounted noexec.
    for (const directory of new Set([
      process.env['TMPDIR'] || '/dev/shm',
      '/dev/shm',
      '/tmp',
      '/var/tmp',
      '.',
    ])) {
      try {
        return this.#unpackInto(directory, name)
      } catch (error) {
        failures.push(`  ${directory}: ${messageOf(error)}`)
      }
    }
    const lines = [
      'etcd-ts cannot load its native addons from any of these directories:',
      ...failures,
      'The standalone executable needs /proc, and a writable directory that is not mounted noexec. Set TMPDIR to one, ' +
        'or install the archive without "standalone" in its name, which needs neither.',
    ]
    throw Object.assign(new Error(lines.join('\n')), { code: 'ERR_UNSUPPORTED_SYSTEM' })
  }

  #unpackInto(directory: string, name: AddonName): string {
    const file = resolve(directory, `.etcd-ts-${name}-${Math.random().toString(36).slice(2)}.node`)
    const descriptor = openSync(file, 'wx', 0o500)
    try {
      unlinkSync(file)
      writeFileSync(descriptor, this.#bytesOf(name))
      const path = `/proc/self/fd/${descriptor}`
      this.#open(name, path)
      return path
    } catch (error) {
      closeSync(descriptor)
      throw error
    }
  }
}
