/** The rows of a folder's table, and their order. */
import { compareBytes, type etcdts } from '@etcd-ts/api'

export interface SizeRow extends etcdts.UsageRow {
  readonly isFolder: boolean
}

export const columns = ['name', 'keys', 'live', 'history', 'total'] as const
export type Column = (typeof columns)[number]

export interface Order {
  readonly column: Column
  readonly isAscending: boolean
}

export function totalBytes({ liveBytes, historyBytes }: etcdts.UsageRow): number {
  return liveBytes + historyBytes
}

const comparisons: Record<Column, (a: SizeRow, b: SizeRow) => number> = {
  name: (a, b) => compareBytes(a.name, b.name),
  keys: (a, b) => a.keys - b.keys,
  live: (a, b) => a.liveBytes - b.liveBytes,
  history: (a, b) => a.historyBytes - b.historyBytes,
  total: (a, b) => totalBytes(a) - totalBytes(b),
}

/** Rows with equal figures are sorted by name, so they keep their places from one read to the next. */
export function sortedRows(
  { prefixes, keys }: etcdts.UsageResponse,
  { column, isAscending }: Order,
): SizeRow[] {
  return [
    ...prefixes.map((row) => ({ ...row, isFolder: true })),
    ...keys.map((row) => ({ ...row, isFolder: false })),
  ].sort((a, b) => (isAscending ? 1 : -1) * comparisons[column](a, b) || comparisons.name(a, b))
}

/** The order after a click on a column's heading. Names start from A, and figures from the largest. */
export function orderAfter(order: Order, column: Column): Order {
  return { column, isAscending: column === order.column ? !order.isAscending : column === 'name' }
}
