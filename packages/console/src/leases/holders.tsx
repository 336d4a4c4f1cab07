/** Who holds a lease, as far as the members or its key tell. */
import type { VNode } from 'preact'
import type { LeaseHolder } from '@etcd-ts/client/web'
import { apiServerOf } from '../keys/kubernetes/object.ts'
import { readableText } from '../keys/protobuf/fields.ts'
import { useEntry } from '../keys/value/entry.ts'
import { ShortText } from '../parts/short-text.tsx'
import { words } from '../words/words.ts'

/** The page has up to a hundred registrations, and services may rewrite theirs all the time. */
const PAUSE_MS = 15_000

/** The client that last granted or renewed a lease. */
export function LeaseClient({ client }: { readonly client: LeaseHolder | undefined }): VNode | null {
  if (client === undefined) return null
  const { address, user } = client
  return (
    <span class="lease-client" title={words.clientHint}>
      <span class="aside">{words.leaseClient}</span>{' '}
      <ShortText text={user ? `${user}@${address}` : address} />
    </span>
  )
}

/** The value of a lease's only key, which is how services and Kubernetes API servers register themselves. */
export function Registration({ name }: { readonly name: string }): VNode | null {
  const reading = useEntry(name, undefined, PAUSE_MS)
  const value = reading.is === 'read' ? reading.entry.value : undefined
  if (value === undefined) return null
  const address = apiServerOf(name, value)
  const text = address ?? readableText(value)
  if (!text) return null
  return (
    <span class="registration">
      <span class="aside">{address ? words.apiServer : words.value}</span> <ShortText text={text} />
    </span>
  )
}
