import type { VNode } from 'preact'
import type { Permission } from '@etcd-ts/client/web'
import { ROOT } from '../rights/rights.ts'
import { words } from '../words/words.ts'
import { KeysText } from './keys-text.tsx'
import type { Role } from './users.ts'

/** What a role allows. @param action what one can do about a permission */
export function Permissions({
  role: { name, permissions },
  action,
}: {
  readonly role: Role
  readonly action?: (permission: Permission) => VNode
}): VNode {
  if (name === ROOT) return <span>{words.mayAll}</span>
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
