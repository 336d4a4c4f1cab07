import type { Command, Invocation } from '../../cli/command.ts'
import { find, flagsOf } from '../../cli/execute.ts'
import { openSession } from '../../connection/session.ts'
import { targetOf } from '../keys/common.ts'
import { KeyLevels } from '../keys/key-levels.ts'
import { splitLine, textToAppend } from './bash-line.ts'
import { KEY_POSITIONS } from './places.ts'

/** The shell is blocked meanwhile. */
const TIMEOUT_MS = 2000
const CANDIDATES_MAX = 1000

/** Called by the completion scripts, with the words before the cursor's. Prints one candidate per line. */
export const completeKeys: Command = {
  name: '__keys',
  use: '__keys --current=<word> -- [word...]',
  argumentsMax: Infinity,
  short: 'Completes a key',
  flags: [
    { name: 'current', type: 'string', usage: 'the word to complete, without quotes' },
    // Bash splits words at = and :, and neither removes nor adds quotes.
    { name: 'bash', type: 'string', usage: 'the line up to the cursor; prints the escaped text to append' },
  ],
  async run(invocation) {
    const { args, flags, io } = invocation
    const line = flags.changed('bash') ? splitLine(flags.text('bash')) : undefined
    const current = line?.words.at(-1) ?? flags.text('current')
    const found: string[] = []
    const isComplete = await Promise.race([
      collect({ ...invocation, args: line?.words.slice(1, -1) ?? args }, current, found),
      new Promise<false>((resolve) => setTimeout(resolve, TIMEOUT_MS, false).unref()),
    ])
    // Otherwise the shell would insert a prefix that only the first keys share.
    if (!isComplete && found.length > 0) found.push(current)
    for (const key of found) {
      const text = line ? textToAppend(key, line) : key
      if (text !== undefined) io.out(`${text}\n`)
    }
  },
}

/** Adds the candidates to `found`, using the connection flags on the line. @returns whether there are no more */
async function collect(invocation: Invocation, current: string, found: string[]): Promise<boolean> {
  const { path, args } = await find(invocation.root, invocation.args)
  const flags = flagsOf(path)
  if (flags.parse(args).length !== KEY_POSITIONS.get(path[1]?.name ?? '')) return true
  const session = await openSession({ ...invocation, flags }, { readPassword: () => Promise.resolve('') })
  for await (const children of new KeyLevels(await targetOf(session)).under(current)) {
    // Control characters and invalid UTF-8 cannot be shown or typed safely in every shell.
    // A leading - makes a flag, and fish does not escape a leading ~.
    found.push(
      ...children.map((child) => child.path).filter((key) => !/^[-~]|[\p{C}\p{Zl}\p{Zp}]/u.test(key)),
    )
    if (found.length >= CANDIDATES_MAX) return false
  }
  return true
}
