import type { VNode } from 'preact'
import { tokenCommand } from '../commands/auth-commands.ts'
import { type Commands, needsToken } from '../commands/command-line.ts'
import { commandTarget } from '../session/command-target.ts'
import { words } from '../words/words.ts'
import { CopyButton } from './copy-button.tsx'

/** What to type for the same as an action of the console. */
export function SameAs({ commands }: { readonly commands: Commands }): VNode {
  return (
    <details class="same-as">
      <summary>{words.asCommand}</summary>
      <Command name="etcdctl" text={commands.etcdctl} />
      {needsToken(commands.curl) && (
        <>
          <p>{words.whyToken}</p>
          <Command name="curl, TOKEN" text={tokenCommand(commandTarget())} />
        </>
      )}
      <Command name="curl" text={commands.curl} />
    </details>
  )
}

/** A command to copy. @param name the program */
export function Command({ name, text }: { readonly name: string; readonly text: string }): VNode {
  return (
    <div class="command">
      <pre tabIndex={0}>{text}</pre>
      <CopyButton text={text} says={words.copyCommand(name)} />
    </div>
  )
}
