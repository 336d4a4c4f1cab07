import type { VNode } from 'preact'
import { tokenCommand } from '../commands/auth-commands.ts'
import { type Commands, needsToken } from '../commands/command-line.ts'
import { commandTarget } from '../session/session.ts'
import { words } from '../words/words.ts'
import { CopyButton } from './copy-button.tsx'

export function EquivalentCommands({ commands }: { readonly commands: Commands }): VNode {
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

/** A command line with a copy button. @param name the program, for the button's label */
export function Command({ name, text }: { readonly name: string; readonly text: string }): VNode {
  return (
    <div class="command">
      <pre tabIndex={0}>{text}</pre>
      <CopyButton text={text} label={words.copyCommand(name)} />
    </div>
  )
}
