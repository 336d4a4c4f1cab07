// @ts-check
// One case on one server: a cluster on slow volumes, and the figures that all cases have.
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { medianOf } from '../loads.mjs'
import { startProbe } from '../scale/probe.mjs'
import { count, time } from '../table.mjs'
import { imageOf, newCluster } from './data-set.mjs'
import { PageCache } from './page-cache.mjs'
import { watchStability } from './stability.mjs'
import { Store } from './store.mjs'
import { Volume } from './volume.mjs'

/** @typedef {Record<string, string>} Figures by their titles */
/**
 * @typedef {object} Setting
 * @property {import('./data-set.mjs').Program} program
 * @property {import('./data-set.mjs').DataSet} dataSet
 * @property {string} cgroup
 * @property {number} readLatencyMs
 * @property {number} limitSeconds
 */
/**
 * @typedef {object} Conditions
 * @property {boolean} [fits] whether the members have memory for all of the file
 * @property {number} [iops]
 * @property {boolean} [isStart] leaves the last member for the case to start
 */

export const VOLUME = { iops: 3000, bytesPerSecond: 125e6 }
/** An election that a case has caused may only show a moment after it. */
const AFTERMATH_MS = 500
const PROBE_END_MS_MAX = 10_000

/** @param {number} beganMs */
export const secondsSince = (beganMs) => `${((performance.now() - beganMs) / 1000).toFixed(1)} s`

/** @param {number[]} times in milliseconds */
export const medianAndLongest = (times) =>
  times.length === 0 ? '' : `${time(medianOf(times) * 1000)}, ${time(Math.max(...times) * 1000)}`

/** Starts the cluster, with its database cached and its volumes unthrottled. @param {Setting} setting @param {Conditions} conditions */
export async function startTrial(setting, { fits = false, iops = VOLUME.iops, isStart = false }) {
  const { program, dataSet, cgroup, readLatencyMs, limitSeconds } = setting
  const { fileBytes } = dataSet
  const bounds = fits
    ? { bytesMin: 2 * fileBytes, bytesMax: 3 * fileBytes }
    : { bytesMin: fileBytes / 3, bytesMax: fileBytes / 2 }
  const cluster = newCluster(program, dataSet.port)
  const machines = cluster.members.map((member, i) => {
    const volume = new Volume(imageOf(dataSet.directory, i))
    const cache = new PageCache(cgroup, `m${i + 1}`, bounds)
    symlinkSync(join(volume.mountPoint, 'data'), member.dataDirectory)
    member.command = [...cache.words, ...member.command]
    return { member, volume, cache }
  })
  const running = isStart ? machines.slice(0, -1) : machines
  await Promise.all(running.map(({ volume, cache }) => cache.preload(volume.mountPoint)))
  await Promise.all(running.map(({ member }) => cluster.startMember(member)))
  await cluster.findLeader()
  let failedRequests = 0

  /** @param {() => Promise<Figures | void>} work @returns {Promise<Figures & { time: string }>} */
  async function timed(work) {
    const began = performance.now()
    try {
      const figures = await work()
      return { time: secondsSince(began), ...figures }
    } catch (error) {
      return { time: `failed: ${/** @type {Error} */ (error).message}` }
    }
  }

  return {
    cluster,
    dataSet,
    store: new Store(cluster, dataSet.keys, 2),

    /** Makes the database cold. */
    evict: () => {
      for (const { cache } of running) cache.evict()
    },

    /** Waits for concurrent requests, and counts those that fail. @param {Promise<unknown>[]} requests */
    settle: async (requests) => {
      await Promise.all(requests.map((request) => request.catch(() => failedRequests++)))
    },

    /** Throttles the volumes, and measures `work` beside small requests. @param {() => Promise<Figures | void>} work */
    measure: async (work) => {
      const stability = await watchStability(running.map(({ member }) => member))
      const stopProbe = await startProbe(cluster.port)
      for (const { volume } of machines) volume.limit({ ...VOLUME, iops, readLatencyMs })
      const before = machines.map(({ volume }) => volume.counters())
      const figures = await Promise.race([timed(work), sleep(limitSeconds * 1000)])
      const read = machines.map(({ volume }, i) => {
        const { reads, bytes } = volume.counters()
        return { reads: reads - (before[i]?.reads ?? 0), bytes: bytes - (before[i]?.bytes ?? 0) }
      })
      const most = read.reduce((a, b) => (b.bytes > a.bytes ? b : a))
      const failed = failedRequests
      const probing = stopProbe()
      if (figures) await Promise.race([probing, sleep(PROBE_END_MS_MAX)])
      await sleep(AFTERMATH_MS)
      const counts = await stability()
      // This ends the small requests that still wait.
      cluster.kill()
      const probe = await probing
      return {
        ...(figures ?? { time: `more than ${limitSeconds} s` }),
        'disk reads': `${count(most.reads)}, ${count(most.bytes / 2 ** 20)} MiB`,
        'hot get: median, longest': medianAndLongest(probe.getsMs),
        'hot put: median, longest': medianAndLongest(probe.putsMs),
        'failed requests: of the case, hot': `${failed}, ${probe.failedRequests}`,
        ...counts,
      }
    },
  }
}
