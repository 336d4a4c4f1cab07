// @ts-check
// How much page cache a member has, and what is in it.
import { execFile } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { cgroupOf, limited } from '../cgroups.mjs'

/** `empty` is the file to which a 0 is written to reclaim all page cache. The last two are fields of memory.stat. */
const VERSIONS = {
  v1: { limit: 'memory.limit_in_bytes', empty: 'memory.force_empty', anonymous: 'rss', cache: 'cache' },
  v2: { limit: 'memory.max', empty: 'memory.max', anonymous: 'anon', cache: 'file' },
}
/** The anonymous memory that the first limit allows for, because a member sizes its heap and its budgets from that limit. */
const START_BYTES = 64 << 20
/** Less room could get a member killed before its limit is adjusted. */
const ROOM_BYTES_MIN = 64 << 20
const ADJUST_EVERY_MS = 50
const PRELOAD_BYTES_MAX = 2 ** 40

/** @param {string} cgroup */
export const versionOf = (cgroup) => (existsSync(join(cgroup, 'cgroup.controllers')) ? 'v2' : 'v1')

export class PageCache {
  #version
  #member
  #preloaded
  #preloadWords
  #hasStarted = false

  /**
   * Keeps the member's limit so far above its anonymous memory that its page cache stays within bounds, whatever its heap does.
   *
   * @param {string} parent a memory cgroup
   * @param {string} name
   * @param {{ bytesMin: number, bytesMax: number }} bounds
   */
  constructor(parent, name, bounds) {
    const [roomMin, roomMax] = [
      Math.max(bounds.bytesMin, ROOM_BYTES_MIN),
      Math.max(bounds.bytesMax, ROOM_BYTES_MIN),
    ]
    let limitBytes = Math.round(START_BYTES + roomMax)
    this.#version = VERSIONS[versionOf(parent)]
    /** The words that run the member. */
    this.words = limited(parent, name, limitBytes)
    this.#member = cgroupOf(parent, name)
    this.#preloadWords = limited(parent, `${name}-preloaded`, PRELOAD_BYTES_MAX)
    this.#preloaded = cgroupOf(parent, `${name}-preloaded`)
    setInterval(() => {
      const anonymous = this.#stat(this.#member, this.#version.anonymous)
      const ceiling = this.#hasStarted ? anonymous + roomMax : Infinity
      const wanted = Math.round(Math.min(Math.max(limitBytes, anonymous + roomMin), ceiling))
      if (wanted === limitBytes) return
      try {
        writeFileSync(join(this.#member, this.#version.limit), String(wanted))
        limitBytes = wanted
      } catch (error) {
        // v1 cannot go below the pages that are still being written. The next round tries again.
        if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'EBUSY') throw error
      }
    }, ADJUST_EVERY_MS)
  }

  /**
   * Caches the files of a directory at the expense of another cgroup, so that the member starts quickly despite its limit.
   *
   * @param {string} directory
   */
  async preload(directory) {
    const [shell = '', ...args] = this.#preloadWords
    const read = 'find "$0" -type f -exec cat {} + >/dev/null'
    await promisify(execFile)(shell, [...args, 'sh', '-c', read, directory])
  }

  /** Evicts what was preloaded. Unlike `fadvise`, a cgroup also reclaims the pages that the member has mapped. */
  evict() {
    this.#hasStarted = true
    const cachedBytes = () => this.#stat(this.#preloaded, this.#version.cache)
    const before = cachedBytes()
    writeFileSync(join(this.#preloaded, this.#version.empty), '0')
    if (cachedBytes() > before / 20) throw new Error(`${cachedBytes()} of ${before} bytes were not evicted`)
  }

  /** @param {string} cgroup @param {string} field */
  #stat(cgroup, field) {
    return Number(
      new RegExp(`^${field} (\\d+)`, 'm').exec(readFileSync(join(cgroup, 'memory.stat'), 'utf8'))?.[1],
    )
  }
}
