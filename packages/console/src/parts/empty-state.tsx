import type { VNode } from 'preact'
import { Command } from './equivalent-commands.tsx'

/** Explains an empty list and shows commands that create a first entry. */
export function EmptyState({
  text,
  commands,
}: {
  readonly text: string
  /** `etcdctl` command lines. */
  readonly commands: readonly string[]
}): VNode {
  return (
    <div>
      <p>{text}</p>
      {commands.map((command) => (
        <Command key={command} name="etcdctl" text={command} />
      ))}
    </div>
  )
}
