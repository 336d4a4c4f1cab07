/** The counts of etcd beside those of etcd-ts. */
import type { Table } from '../tables.ts'
import type { MildResult } from './row.ts'

/** The runs of one fault and role. */
export type Comparison = Record<'etcd' | 'etcd-ts', readonly MildResult[]>

interface Column {
  readonly heading: string
  readonly countOf: (result: MildResult) => number
}

const CLIENTS = [
  ['goOne', 'Go 1'],
  ['goAll', 'Go 3'],
  ['ours', 'TS'],
] as const
const COUNTS = [
  ['failedRequests', 'requests'],
  ['endedWatches', 'watches'],
  ['endedLockWaits', 'locks'],
  ['lostLeases', 'leases'],
] as const

const columns: readonly Column[] = [
  { heading: 'elections', countOf: ({ elections }) => elections },
  { heading: 'outlived', countOf: ({ outlivedLeases }) => outlivedLeases },
  ...CLIENTS.flatMap(([kind, client]) =>
    COUNTS.map(([count, name]): Column => ({
      heading: `${client}: ${name}`,
      countOf: (result) => result[kind][count],
    })),
  ),
]

const isWorse = (theirs: readonly number[], ours: readonly number[]): boolean =>
  Math.min(...ours) > Math.max(...theirs)

const isHigher = (theirs: readonly number[], ours: readonly number[]): boolean =>
  Math.max(...ours) > Math.max(...theirs)

const rangeText = (counts: readonly number[]): string =>
  [...new Set([Math.min(...counts), Math.max(...counts)])].join('–')

export function cellOf(theirs: readonly number[], ours: readonly number[]): string {
  if (Math.max(...theirs, ...ours) === 0) return '0'
  return `${rangeText(theirs)} / ${isWorse(theirs, ours) ? `**${rangeText(ours)}**` : rangeText(ours)}`
}

function summaryOf(rows: Readonly<Record<string, Comparison>>): string {
  const worse: string[] = []
  const higher: string[] = []
  for (const [label, row] of Object.entries(rows)) {
    for (const { heading, countOf } of columns) {
      const theirs = row.etcd.map(countOf)
      const ours = row['etcd-ts'].map(countOf)
      const line = `  ${label}: ${heading}: etcd ${theirs.join(' ')}, etcd-ts ${ours.join(' ')}`
      if (isWorse(theirs, ours)) worse.push(line)
      else if (isHigher(theirs, ours)) higher.push(line)
    }
  }
  const runs = Object.values(rows).flatMap((row) => [...row.etcd, ...row['etcd-ts']])
  return [
    `Counts that are worse than etcd's in every run: ${worse.length}`,
    ...worse,
    `Counts that are above etcd's range in some runs: ${higher.length}`,
    ...higher,
    `The CPUs were ${rangeText(runs.map(({ cpuPercent }) => cpuPercent))}% busy.`,
  ].join('\n')
}

function higherRows(rows: Readonly<Record<string, Comparison>>): string[][] {
  return Object.entries(rows).flatMap(([label, row]) => {
    const counts = columns.flatMap(({ heading, countOf }) => {
      const theirs = row.etcd.map(countOf)
      const ours = row['etcd-ts'].map(countOf)
      return isHigher(theirs, ours) ? [`${heading} ${cellOf(theirs, ours)}`] : []
    })
    return counts.length === 0 ? [] : [[label, counts.join('; ')]]
  })
}

export const mildTable: Table<Comparison> = {
  headings: ['fault, member', ...columns.map(({ heading }) => heading)],
  cellsOf: (row) => columns.map(({ countOf }) => cellOf(row.etcd.map(countOf), row['etcd-ts'].map(countOf))),
  excerptOf: (rows) => [['fault, member', 'counts'], ...higherRows(rows)],
  summaryOf,
}
