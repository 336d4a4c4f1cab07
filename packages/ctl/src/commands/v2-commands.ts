import { flagsOf } from '../cli/execute.ts'
import type { Hints } from '../hints/hints.ts'
import { root } from './root.ts'

/** The commands that only the v2 API has. A test compares this list with its table, which is in another bundle. */
const ONLY_V2 = new Set([
  ...'backup cluster-health exec-watch mk mkdir rm rmdir set setdir update updatedir'.split(' '),
  ...['user', 'role'].flatMap((group) => [`${group} remove`, `${group} grant`, `${group} revoke`]),
])

export function explainV2(args: readonly string[], hints: Hints): void {
  const name = v2CommandIn(args)
  if (name !== undefined)
    hints.printText({
      cause: `'${name}' is a command of the v2 API`,
      advice: 'To use it, set ETCDCTL_API=2.',
    })
}

/** The command of this command line, if only the v2 API has it. */
export function v2CommandIn(args: readonly string[]): string | undefined {
  const flags = flagsOf([root])
  const words = args.filter((arg, at) => !arg.startsWith('-') && !flags.takesValue(args[at - 1] ?? ''))
  // After a flag of v2, which is unknown here, the first word may be its value.
  const at = args[0]?.startsWith('-') === true ? words.findIndex(isCommand) : 0
  return [words[at] ?? '', words.slice(at, at + 2).join(' ')].find((name) => ONLY_V2.has(name))
}

function isCommand(word: string): boolean {
  return ONLY_V2.has(word) || root.commands!.some(({ name }) => name.startsWith(word))
}
