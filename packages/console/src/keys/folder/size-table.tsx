import { signal } from '@preact/signals'
import { useMemo, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { type etcdts, textOf } from '@etcd-ts/api'
import { Icon } from '../../parts/icon.tsx'
import { ShortText } from '../../parts/short-text.tsx'
import { keysRouteTo } from '../../route/location.ts'
import { addressOf } from '../../route/route.ts'
import { count, size } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import {
  type Column,
  columns,
  type Order,
  orderAfter,
  type SizeRow,
  sortedRows,
  totalBytes,
} from './size-rows.ts'

const PAGE_ROWS = 20

/** Shared by all folders, so that it is kept on the way down. */
const chosenOrder = signal<Order>({ column: 'total', isAscending: false })

/** The keys and subfolders of the folder `path`, with their sizes. */
export function SizeTable({
  path,
  usage,
}: {
  readonly path: string
  readonly usage: etcdts.UsageResponse
}): VNode {
  const order = chosenOrder.value
  const rows = useMemo(() => sortedRows(usage, order), [usage, order])
  const [chosenPage, setPage] = useState(0)
  const texts = words.sizes
  if (rows.length === 0) return <p class="aside">{words.noKeysWithPrefix}</p>
  const lastPage = Math.ceil(rows.length / PAGE_ROWS) - 1
  const page = Math.min(chosenPage, lastPage)
  const first = page * PAGE_ROWS
  const shown = rows.slice(first, first + PAGE_ROWS)
  const omitted = usage.prefixesOmitted + usage.keysOmitted
  const largestBytes = Math.max(...rows.map(totalBytes))
  const sortBy = (column: Column): void => {
    chosenOrder.value = orderAfter(order, column)
    setPage(0)
  }
  return (
    <>
      <table class="sizes" aria-label={texts.title}>
        <thead>
          <tr>
            {columns.map((column) => (
              <th
                key={column}
                scope="col"
                aria-sort={
                  column !== order.column ? undefined : order.isAscending ? 'ascending' : 'descending'
                }
              >
                <button
                  type="button"
                  class="quiet"
                  title={texts.hints[column]}
                  onClick={() => sortBy(column)}
                >
                  {texts.columns[column]}
                  <Icon name="down" />
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row, i) => (
            <tr key={row.nameTruncated ? i : textOf(row.name)}>
              <th scope="row">
                <RowName path={path} row={row} />
              </th>
              <td>{count(row.keys)}</td>
              <td>{shortSize(row.liveBytes)}</td>
              <td>{shortSize(row.historyBytes)}</td>
              <td>
                <div class="size-total">
                  <span class="size-bar">
                    <span class="live" style={{ width: `${(100 * row.liveBytes) / largestBytes}%` }} />
                    <span class="past" style={{ width: `${(100 * row.historyBytes) / largestBytes}%` }} />
                  </span>
                  <span>{shortSize(totalBytes(row))}</span>
                </div>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {lastPage > 0 && (
        <div class="pager">
          <span class="aside" aria-live="polite">
            {texts.page(count(first + 1), count(first + shown.length), count(rows.length))}
          </span>
          <button type="button" aria-disabled={page === 0} onClick={() => setPage(Math.max(0, page - 1))}>
            {texts.previous}
          </button>
          <button
            type="button"
            aria-disabled={page === lastPage}
            onClick={() => setPage(Math.min(lastPage, page + 1))}
          >
            {texts.next}
          </button>
        </div>
      )}
      {omitted > 0 && <p class="note">{texts.omitted(count(rows.length), count(rows.length + omitted))}</p>}
    </>
  )
}

/** "bytes" is too wide for a column. */
function shortSize(bytes: number): string {
  if (bytes === 0) return '–'
  return bytes < 1000 ? `${bytes} B` : size(bytes)
}

function RowName({ path, row }: { readonly path: string; readonly row: SizeRow }): VNode {
  const name = textOf(row.name)
  // The start of a name is enough to find it in the tree.
  const route = row.nameTruncated
    ? ({ page: 'keys', find: name } as const)
    : keysRouteTo(row.isFolder ? { folder: name } : { key: name })
  return (
    <a class={row.keys === 0 ? 'gone' : undefined} href={addressOf(route)}>
      <Icon name={row.isFolder ? 'directory' : 'value'} />
      <ShortText text={name.slice(path.length) || name} />
      {row.keys === 0 && <span class="aside">{words.changeTypes.deleted}</span>}
    </a>
  )
}
