/** The text of one refresh. */
import type { BusyClient, ClientIdentity, HotKey, HotPrefix, MemberLoad } from '@etcd-ts/client/diagnostics'
import type { SlowRequest, Timing, WatchingClient } from '@etcd-ts/client/diagnostics'
import { type Column, columns, cut } from './columns.ts'
import type { Snapshot } from './survey.ts'

export interface Size {
  readonly width: number
  readonly height: number
}

export interface Line {
  readonly text: string
  readonly isHeading: boolean
}

const ROWS_MAX = 10

const user: Column<ClientIdentity> = {
  heading: 'USER',
  cell: (row) => row.user || '-',
  isText: true,
  rank: 1,
}
const member: Column<{ member: string }> = {
  heading: 'MEMBER',
  cell: (row) => row.member,
  isText: true,
  rank: 4,
}
const lastMinute: Column<{ requestsLastMinute: number }> = {
  heading: 'LAST MINUTE',
  cell: (row) => String(row.requestsLastMinute),
  rank: 2,
}

const memberColumns: readonly Column<MemberLoad>[] = [
  { heading: 'MEMBER', cell: (row) => row.name + (row.isLeader ? '*' : ''), isText: true },
  { heading: 'REQ/S', cell: (row) => rate(row.requestsPerSecond) },
  { heading: 'READ/S', cell: (row) => rate(row.reads.perSecond), rank: 4 },
  { heading: 'READ MS', cell: (row) => percentiles(row.reads), rank: 2 },
  { heading: 'WRITE/S', cell: (row) => rate(row.writes.perSecond), rank: 4 },
  { heading: 'WRITE MS', cell: (row) => percentiles(row.writes), rank: 1 },
  { heading: 'SYNC MS', cell: (row) => percentiles(row.syncs), rank: 3 },
  { heading: 'WATCHERS', cell: (row) => String(row.watchers), rank: 5 },
  { heading: 'LAGGING', cell: (row) => String(row.laggingWatchers), rank: 6 },
  { heading: 'EVENTS/S', cell: (row) => rate(row.watchEventsPerSecond), rank: 7 },
]

const clientColumns: readonly Column<BusyClient>[] = [
  { heading: 'BUSIEST CLIENTS', cell: (row) => row.address, isText: true },
  user,
  { heading: 'REQ/S', cell: (row) => rate(row.requestsPerSecond) },
  lastMinute,
  { heading: 'METHODS', cell: (row) => row.methods.slice(0, 3).join(', '), isText: true, rank: 3 },
]

const rateColumns: readonly Column<HotPrefix | HotKey>[] = [
  { heading: 'READ/S', cell: (row) => rate(row.readsPerSecond) },
  { heading: 'WRITE/S', cell: (row) => rate(row.writesPerSecond) },
  lastMinute,
]

const prefixColumns: readonly Column<HotPrefix>[] = [
  { heading: 'HOTTEST PREFIXES', cell: (row) => row.prefix || '(other keys)', isText: true },
  ...rateColumns,
]

const keyColumns: readonly Column<HotKey>[] = [
  { heading: 'HOTTEST KEYS', cell: (row) => row.key, isText: true },
  ...rateColumns,
]

const watcherColumns: readonly Column<WatchingClient>[] = [
  { heading: 'WATCHING CLIENTS', cell: (row) => row.address, isText: true },
  user,
  member,
  { heading: 'WATCHERS', cell: (row) => String(row.watchers), rank: 2 },
  { heading: 'LAGGING', cell: (row) => String(row.laggingWatchers), rank: 3 },
  { heading: 'REVS BEHIND', cell: (row) => String(row.revisionsBehind) },
  { heading: 'KEY', cell: (row) => row.key, isText: true },
]

const slowColumns: readonly Column<SlowRequest>[] = [
  { heading: 'SLOW REQUESTS', cell: (row) => `${age(row.ageMs)} ago`, isText: true, rank: 3 },
  { heading: 'MS', cell: (row) => String(row.tookMs) },
  { heading: 'CLIENT', cell: (row) => row.address, isText: true },
  user,
  member,
  { heading: 'METHOD', cell: (row) => row.method, isText: true, rank: 2 },
  { heading: 'KEY', cell: (row) => row.key, isText: true },
]

/** @param hint appended to the first line if it fits */
export function frame(snapshot: Snapshot, { width, height }: Size, hint = ''): Line[] {
  const { members, missing, clients, prefixes, keys, watchers, slowRequests, slowMs } = snapshot
  const plain = (text: string): Line => ({ text: cut(text, width), isHeading: false })
  const table = <Row>(all: readonly Column<Row>[], rows: readonly Row[], empty: string): Line[] =>
    rows.length === 0
      ? [plain(empty)]
      : columns(all, rows.slice(0, ROWS_MAX), width).map((text, at) => ({ text, isHeading: at === 0 }))
  const legend = 'Last 10 s. Latency: p50/p99. *: leader.'
  const problems = missing.map(({ name, problem }) => plain(`${name}: ${problem}`))
  if (members.length === 0) return [...problems, ...(hint === '' ? [] : [plain(hint)])].slice(0, height)
  const head = [
    plain(`${legend} ${hint}`.length <= width ? `${legend} ${hint}`.trimEnd() : legend),
    ...columns(memberColumns, members, width).map((text, at) => ({ text, isHeading: at === 0 })),
    ...problems,
  ]
  const sections = [
    table(clientColumns, clients, 'No requests in the last minute.'),
    table(prefixColumns, prefixes, 'No keys read or written in the last minute.'),
    table(keyColumns, keys, 'No key stands out.'),
    table(watcherColumns, watchers, 'No watchers.'),
    table(slowColumns, slowRequests, `No reads or writes slower than ${slowMs} ms.`),
  ]
  // The longest table gives up a row until all fit.
  while (head.length + sections.flat().length + sections.length > height) {
    const longest = sections.reduce((a, b) => (b.length >= a.length ? b : a))
    if (longest.length <= 2) break
    longest.pop()
  }
  return [...head, ...sections.flatMap((lines) => [plain(''), ...lines])].slice(0, height)
}

function rate(perSecond: number): string {
  return perSecond === 0 ? '0' : perSecond.toFixed(perSecond < 9.95 ? 1 : 0)
}

function percentiles({ p50Ms, p99Ms }: Timing): string {
  if (p50Ms === undefined || p99Ms === undefined) return '-'
  return [p50Ms, p99Ms].map((ms) => Math.max(ms, 0.1).toFixed(ms < 9.95 ? 1 : 0)).join('/')
}

function age(ms: number): string {
  const seconds = Math.floor(ms / 1000)
  if (seconds < 120) return `${seconds} s`
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`
}
