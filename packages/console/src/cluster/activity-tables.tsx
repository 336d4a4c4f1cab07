import type { ComponentChildren, VNode } from 'preact'
import { type Activity, type ClientIdentity, mergeActivity, type WatchingClient } from '@etcd-ts/client/web'
import { live } from '../feed/live.ts'
import { PlainText } from '../parts/plain-text.tsx'
import { Polled } from '../parts/polled.ts'
import { addressOf } from '../route/route.ts'
import { session } from '../session/session.ts'
import { ago, count, duration, rate } from '../words/amounts.ts'
import { words } from '../words/words.ts'
import { askMembers } from './cluster.ts'

const PERIOD_MS = 3_000
const ROWS_MAX = 8
const LEAST_KEY = '\\x00'

const responses = new Polled(
  () => askMembers((client, endpoint, options) => client.diagnostics.activity(endpoint, options)),
  PERIOD_MS,
)

/** The tables of `etcdctl top`. @param memberId limits them to one member */
export function ActivityTables({ memberId }: { readonly memberId?: bigint }): VNode {
  // Permissions cannot be read without a quorum. An anonymous user gets this far only if authentication is disabled.
  const isRoot = session.value.user === undefined || live.value?.access.isRoot
  return (
    <section class="block" aria-labelledby="activity">
      <h2 id="activity">{words.activity.title}</h2>
      {isRoot === true && <Tables memberId={memberId} />}
      {isRoot === false && <p class="panel">{words.activity.rootOnly}</p>}
    </section>
  )
}

function Tables({ memberId }: { readonly memberId: bigint | undefined }): VNode | null {
  const { value } = responses.use()
  if (value === undefined) return null
  const shown = [...value].filter(([id]) => memberId === undefined || id === memberId)
  if (shown.length === 0) return <p class="panel">{words.activity.noResponse}</p>
  const activity = mergeActivity(shown.map(([, response]) => response))
  return (
    <div class="tables">
      <Clients {...activity} />
      <Prefixes {...activity} />
      <Watchers {...activity} />
      <SlowRequests {...activity} />
    </div>
  )
}

function Clients({ clients }: Activity): VNode {
  const { client, requests, lastMinute } = words.activity.columns
  const rows = clients.map((row) => [
    <Subject text={nameOf(row)} detail={row.methods.slice(0, 3).join(', ')} />,
    perSecond(row.requestsPerSecond),
    count(row.requestsLastMinute),
  ])
  return <Table {...words.activity.clients} columns={[client, requests, lastMinute]} rows={rows} />
}

function Prefixes({ prefixes }: Activity): VNode {
  const rows = prefixes.map((row) => [
    <Prefix prefix={row.prefix} />,
    perSecond(row.readsPerSecond),
    perSecond(row.writesPerSecond),
    count(row.requestsLastMinute),
  ])
  const { prefix, lastMinute } = words.activity.columns
  const columns = [prefix, words.readsPerSecond, words.writesPerSecond, lastMinute]
  return <Table {...words.activity.prefixes} columns={columns} rows={rows} />
}

function Prefix({ prefix }: { readonly prefix: string }): VNode {
  if (prefix === '') return <span class="aside">{words.activity.otherKeys}</span>
  if (prefix === LEAST_KEY) return <a href={addressOf({ page: 'keys', folder: '' })}>{words.everyKey}</a>
  // With an escape in it, the text is not the prefix itself.
  if (prefix.includes('\\')) return <PlainText text={prefix} />
  const place = prefix.endsWith('/') ? { folder: prefix } : { find: prefix }
  return (
    <a href={addressOf({ page: 'keys', ...place })}>
      <PlainText text={prefix} />
    </a>
  )
}

function Watchers({ watchers, members }: Activity): VNode {
  const { key, watchers: all, lagging } = words.activity.columns
  const rows = watchers.map((row) => [
    <Subject text={rangeText(row.key)} detail={origin(row, members.length)} />,
    count(row.watchers),
    <Lag {...row} />,
  ])
  return <Table {...words.activity.watchers} columns={[key, all, lagging]} rows={rows} />
}

function Lag({ laggingWatchers, revisionsBehind }: WatchingClient): VNode {
  if (laggingWatchers === 0) return <>0</>
  return (
    <>
      <b class="failure">{count(laggingWatchers)}</b>
      <div class="aside">{words.activity.behind(count(revisionsBehind))}</div>
    </>
  )
}

function SlowRequests({ slowRequests, members }: Activity): VNode {
  const { request, took, when } = words.activity.columns
  const rows = slowRequests.map((row) => [
    <Subject text={`${row.method} ${rangeText(row.key)}`} detail={origin(row, members.length)} />,
    duration(row.tookMs),
    ago(row.ageMs / 1000),
  ])
  return <Table {...words.activity.slow} columns={[request, took, when]} rows={rows} />
}

function perSecond(value: number): string {
  return rate(Math.round(10 * value) / 10)
}

/** A range from the least key on, such as that of this page's own watch, covers all keys. */
function rangeText(key: string): string {
  return key === `${LEAST_KEY}…` ? words.everyKey : key
}

function nameOf({ address, user }: ClientIdentity): string {
  return user === '' ? address : `${user}@${address}`
}

function origin(row: ClientIdentity & { readonly member: string }, members: number): string {
  return members > 1 ? `${nameOf(row)} → ${row.member}` : nameOf(row)
}

function Subject({ text, detail }: { readonly text: string; readonly detail: string }): VNode {
  return (
    <>
      <PlainText text={text} />
      <div class="aside">{detail}</div>
    </>
  )
}

interface TableProps {
  readonly title: string
  /** Shown instead of an empty table. */
  readonly none: string
  /** The first is the subject, and the others are figures. */
  readonly columns: readonly string[]
  readonly rows: readonly (readonly ComponentChildren[])[]
}

function Table({ title, none, columns, rows }: TableProps): VNode {
  return (
    <div class="panel">
      <h3>{title}</h3>
      {rows.length === 0 ? (
        <p class="aside">{none}</p>
      ) : (
        <table class="data" aria-label={title}>
          <thead>
            <tr>
              {columns.map((column) => (
                <th key={column} scope="col">
                  {column}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, ROWS_MAX).map((cells, row) => (
              <tr key={row}>
                {cells.map((cell, column) => (
                  <td key={column}>{cell}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </div>
  )
}
