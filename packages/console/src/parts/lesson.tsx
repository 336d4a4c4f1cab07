import type { VNode } from 'preact'
import { Command } from './same-as.tsx'

/** Says what belongs in an empty place, and what to type for the first one. */
export function Lesson({
  text,
  commands,
}: {
  readonly text: string
  /** For `etcdctl`. */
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
