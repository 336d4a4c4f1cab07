import type { Command } from '../../cli/command.ts'
import { bashScript } from './bash.ts'
import { fishScript } from './fish.ts'
import { powershellScript } from './powershell.ts'
import { choicesOf, type Choices, type ScriptOptions } from './places.ts'
import { zshScript } from './zsh.ts'

type Script = (choices: Choices, options: ScriptOptions) => string

/** Each shell's script generator, and the command that loads the script. PROGRAM is replaced by the program name. */
const scripts: readonly (readonly [name: string, script: Script, use: string])[] = [
  ['bash', bashScript, 'source <(PROGRAM completion bash)'],
  ['zsh', zshScript, 'source <(PROGRAM completion zsh)'],
  ['fish', fishScript, 'PROGRAM completion fish | source'],
  ['powershell', powershellScript, 'PROGRAM completion powershell | Out-String | Invoke-Expression'],
]

export function completionOf(program: string): Command {
  return {
    name: 'completion',
    use: 'completion',
    short: 'Generates a shell completion script',
    long: 'The help of each subcommand explains how to load its script.',
    oneArgument: true,
    commands: scripts.map(([name, script, use]) => ({
      name,
      load: () => Promise.resolve(commandOf(name, script, use.replace('PROGRAM', program))),
    })),
  }
}

function commandOf(name: string, script: Script, use: string): Command {
  return {
    name,
    use: name,
    short: `Prints the completion script for ${name}`,
    long: `To load it in the current shell:\n\n\t${use}`,
    flags: [{ name: 'no-descriptions', type: 'bool', usage: 'omit the descriptions of commands and flags' }],
    noArguments: true,
    async run({ root, flags, io }) {
      const descriptions = !flags.bool('no-descriptions')
      io.out(script(await choicesOf(root), { program: root.name, descriptions }))
    },
  }
}
