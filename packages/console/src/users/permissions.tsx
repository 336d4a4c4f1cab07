import type { VNode } from 'preact'
import type { Permission, Key, Keys } from '@etcd-ts/client/web'
import { ROOT, type RangeSet, type Access } from '../access/access.ts'
import { words } from '../words/words.ts'
import type { Role } from './users.ts'
import { PlainText } from '../parts/plain-text.tsx'
import { namedKeys } from '../access/named-keys.ts'

/** Lists the permissions of a role. @param action renders a button for each permission */
export function Permissions({
  role: { name, permissions },
  action,
}: {
  readonly role: Role
  readonly action?: (permission: Permission) => VNode
}): VNode {
  if (name === ROOT) return <span>{words.fullAccess}</span>
  if (permissions.length === 0) return <span class="aside">{words.allowsNothing}</span>
  return (
    <>
      {permissions.map((permission, i) => (
        <span key={i} class="reach">
          <span class="aside">{words.accesses[permission.access]}</span>
          <span class="given">
            <KeysText keys={permission.keys} />
            {action?.(permission)}
          </span>
        </span>
      ))}
    </>
  )
}

/** Lists the readable and writable ranges, on one line if they are the same. */
export function AccessSummary({ access: { read, write } }: { readonly access: Access }): VNode {
  if (JSON.stringify(read) === JSON.stringify(write))
    return <RangesText label={words.accesses.readwrite} ranges={read} />
  return (
    <>
      <RangesText label={words.accesses.read} ranges={read} />
      <RangesText label={words.accesses.write} ranges={write} />
    </>
  )
}

function RangesText({ label, ranges }: { readonly label: string; readonly ranges: RangeSet }): VNode {
  return (
    <span class="reach">
      <span class="aside">{label}</span>
      <span>
        {ranges.length === 0 && words.nothing}
        {ranges.map((keys, i) => (
          <KeysText key={i} keys={keys} />
        ))}
      </span>
    </span>
  )
}

/** Describes a key range. `/app/…` stands for a prefix. */
export function keysLabel(keys: Key | Keys): string {
  const named = namedKeys(keys)
  switch (named.are) {
    case 'all':
      return words.allKeys
    case 'one':
      return named.text
    case 'prefix':
      return `${named.text}…`
    case 'range':
      return `${named.from} – ${named.to ?? ''}`
  }
}

export function KeysText({ keys }: { readonly keys: Key | Keys }): VNode {
  const label = keysLabel(keys)
  return <span class="keys">{label === words.allKeys ? label : <PlainText text={label} />}</span>
}
