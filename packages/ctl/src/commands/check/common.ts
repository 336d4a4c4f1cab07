import type { Client } from '@etcd-ts/client'
import { prefixEnd } from '@etcd-ts/client'
import { bytesOf, milliseconds, quote, shellWord } from '@etcd-ts/api'
import type { FlagSet, FlagSpec } from '../../cli/flags.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'
import type { Io } from '../../process/io.ts'
import type { Session } from '../../connection/session.ts'
import { NO_END } from '../get.ts'

/** The long names that `--load` accepts. */
const ALIASES: Readonly<Record<string, string>> = { small: 's', medium: 'm', large: 'l', xLarge: 'xl' }

export function checkFlags(prefix: string, loadUsage: string): readonly FlagSpec[] {
  return [
    {
      name: 'load',
      type: 'string',
      default: 's',
      usage: `s(mall), m(edium), l(arge) or xl(arge); ${loadUsage}`,
    },
    { name: 'prefix', type: 'string', default: prefix, usage: 'prefix of the keys to write' },
    { name: 'auto-compact', type: 'bool', usage: 'compact the history afterwards' },
    { name: 'auto-defrag', type: 'bool', usage: 'defragment the database afterwards' },
  ]
}

export function loadOf<Load>(loads: Readonly<Record<string, Load>>, flags: FlagSet): Load {
  const name = flags.text('load')
  const load = loads[ALIASES[name] ?? name]
  if (!load) throw new ExitError(ExitCode.BadFeature, `unknown load option ${name}`)
  return load
}

export function connectMany(session: Session, count: number): Promise<Client[]> {
  return Promise.all(Array.from({ length: count }, () => session.connect()))
}

/** Rejects a prefix that already has keys, because the cleanup would delete them too. @throws ExitError */
export async function checkPrefixUnused(client: Client, prefix: string, hintQuote = ''): Promise<void> {
  const { kvs } = await client.kv.range({ ...rangeOf(prefix), limit: 1n })
  if (kvs.length === 0) return
  // An empty prefix stays unquoted, as in etcd: a pasted hint must not delete every key.
  const word = prefix === '' ? '' : `${prefix.startsWith('-') ? '-- ' : ''}${shellWord(prefix)}`
  throw new ExitError(
    ExitCode.InvalidInput,
    `prefix ${quote(prefix)} has keys. Delete with ${hintQuote}etcdctl del --prefix ${word}${hintQuote} first`,
  )
}

/** Deletes the written keys and, depending on the flags, compacts and defragments. */
export async function tidy(client: Client, prefix: string, flags: FlagSet, io: Io): Promise<void> {
  const { header } = await client.kv.deleteRange(rangeOf(prefix))
  const revision = header?.revision ?? 0
  if (flags.bool('auto-compact')) {
    io.out(`Compacting with revision ${revision}\n`)
    await client.kv.compact({ revision: BigInt(revision), physical: true })
    io.out(`Compacted with revision ${revision}\n`)
  }
  if (!flags.bool('auto-defrag')) return
  for (const endpoint of client.endpoints) {
    io.out(`Defragmenting ${quote(endpoint)}\n`)
    // Defragmentation has no timeout, so check first that the member is reachable.
    await client.maintenance.status(endpoint, { timeoutMs: milliseconds(flags.integer('dial-timeout')) })
    await client.maintenance.defragment(endpoint)
    io.out(`Defragmented ${quote(endpoint)}\n`)
  }
}

function rangeOf(prefix: string): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const bytes = bytesOf(prefix)
  return { key: prefix === '' ? NO_END : bytes, rangeEnd: prefixEnd(bytes) }
}
