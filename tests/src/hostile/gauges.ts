// Finds leaks in the gauges of a metrics page. A new gauge is covered unless it is listed here.
import assert from 'node:assert/strict'
import { get } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { Scrape } from '../metrics/scrape.ts'

/** Gauges of the stored data and the log's position, of the latest probe, and of memory and time as the runtime manages them. */
const EXEMPT = [
  /_db_(?:total_size|file_size|compaction)|_revision$|_keys_total$|_put_size_|_wal_write_bytes_/,
  /^etcd_ts_disk_(?:free|reserve)_bytes$/,
  /_proposals_(?:committed|applied)_total$|^etcd_cluster_version$|_healthcheck$|_alarms$/,
  /^process_.*_bytes$|^nodejs_(?:heap|external_memory|eventloop)_|^nodejs_active_(?!resources$)/,
]
/** Descriptors, sockets and timers, which may also fall below their first value. */
const AT_MOST = /^(?:process_open_fds|os_fd_used|nodejs_active_)/
/** Timers that a member sets now and then without a client, such as the retry of a stalled audit log. */
const BACKGROUND_TIMERS = 3

/** Generous: an abandoned write is pending until it has been applied or has timed out. */
const SETTLE_MS = 60_000

/** A metrics page on 127.0.0.1. */
export interface Page {
  readonly port: number
  readonly path: string
}

/** Reads a metrics page over a new connection, so that every scrape counts the same sockets. */
export function scrape({ port, path }: Page): Promise<Scrape> {
  return new Promise<string>((resolve, reject) => {
    const signal = AbortSignal.timeout(SETTLE_MS)
    get({ host: '127.0.0.1', port, path, agent: false, signal }, (response) => resolve(text(response))).on(
      'error',
      reject,
    )
  }).then((body) => new Scrape(body))
}

function changesOf(first: Scrape, now: Scrape): string[] {
  return [...now.values].flatMap(([series, value]) => {
    const family = now.familyOf(series)
    if (now.types.get(family) !== 'gauge' || EXEMPT.some((pattern) => pattern.test(family))) return []
    // Node wraps the standard error stream when the first worker thread starts.
    if (series.includes('PipeWrap')) return []
    const before = first.values.get(series) ?? 0
    const isBack = AT_MOST.test(family)
      ? value <= before + (series.includes('Timeout') ? BACKGROUND_TIMERS : 0)
      : value === before
    return isBack ? [] : [`${series}: ${before} → ${value}`]
  })
}

/** Waits until every gauge is back at its value in `first`, and checks that the barrier has caught nothing. */
export async function checkGauges(page: Page, first: Scrape): Promise<void> {
  const endMs = performance.now() + SETTLE_MS
  let now = await scrape(page)
  while (changesOf(first, now).length > 0 && performance.now() < endMs) {
    await setTimeout(100)
    now = await scrape(page)
  }
  assert.deepEqual(changesOf(first, now), [], `gauges did not return:\n${changesOf(first, now).join('\n')}`)
  assert.equal(now.sum('etcd_ts_internal_errors_total'), 0, 'the barrier has caught an exception')
}
