import type { VNode } from 'preact'
import { type etcdts, textOf } from '@etcd-ts/api'
import { PlainText } from '../../parts/plain-text.tsx'
import { Polled } from '../../parts/polled.ts'
import { addressOf } from '../../route/route.ts'
import { request } from '../../session/session.ts'
import { count, size } from '../../words/amounts.ts'
import { failureText } from '../../words/failure.ts'
import { words } from '../../words/words.ts'

const ROWS_MAX = 5
/** Each poll walks the member's index of keys. */
const PERIOD_MS = 10_000

interface Row {
  readonly name: string
  readonly isPrefix: boolean
  readonly keys: number
  readonly liveBytes: number
  readonly historyBytes: number
}

interface Sizes {
  readonly rows: readonly Row[]
  readonly quotas: readonly etcdts.PrefixQuota[]
}

export const largest = new Polled(() => readLargest(new Uint8Array()), PERIOD_MS)

/** Lists the first level at which the keys branch, because a lone `/` or `/registry/` tells nothing. */
async function readLargest(prefix: Uint8Array, levelsLeft = 3): Promise<Sizes> {
  const listing = { prefix, depth: 1, directKeys: true, prefixesMax: ROWS_MAX, keysMax: ROWS_MAX }
  const { prefixes, keys, quotas } = await request((_, { core }) => core.diagnostics.usage(listing))
  const [only] = prefixes
  if (only && prefixes.length + keys.length === 1 && levelsLeft > 0) {
    const { rows: below } = await readLargest(only.name, levelsLeft - 1)
    if (only.name.length === 1 || below.some(({ isPrefix }) => isPrefix)) return { rows: below, quotas }
  }
  const rows = [...prefixes, ...keys]
    .map((row) => ({ ...row, name: textOf(row.name), isPrefix: prefixes.includes(row) }))
    .toSorted((a, b) => b.liveBytes + b.historyBytes - a.liveBytes - a.historyBytes)
    .slice(0, ROWS_MAX)
  return { rows, quotas }
}

/** The largest prefixes and keys, with links to the pages where they can be deleted. */
export function Largest(): VNode | null {
  const { value, error } = largest.use()
  const rows = value?.rows
  if (rows === undefined) return error === undefined ? null : <p class="failure">{failureText(error)}</p>
  if (rows.length === 0) return null
  const { live, history } = words.space.parts
  return (
    <table class="data">
      <thead>
        <tr>
          {[words.space.largest, words.keys, live, history].map((column) => (
            <th key={column} scope="col">
              {column}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(({ name, isPrefix, keys, liveBytes, historyBytes }) => (
          <tr key={name}>
            <td>
              <a href={addressOf({ page: 'keys', ...(isPrefix ? { folder: name } : { key: name }) })}>
                <PlainText text={name} />
              </a>
            </td>
            <td>{count(keys)}</td>
            <td>{size(liveBytes)}</td>
            <td>{size(historyBytes)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
