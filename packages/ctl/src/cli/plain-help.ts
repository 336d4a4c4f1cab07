/** Help output in the layout of etcdutl. */
import { pathOf, type Command } from './command.ts'
import { shownDefault, type FlagSpec } from './flags.ts'

/** The help of the last command of `path`. For a group, it only lists the subcommands. */
export async function plainHelpOf(path: readonly Command[]): Promise<string> {
  const { short, long = short, notes, run } = path.at(-1)!
  if (run === undefined) return plainUsageOf(path)
  return `${[long, ...(notes === undefined ? [] : [notes])].join('\n\n')}\n\n${await plainUsageOf(path)}`
}

/** The part of the help that is also printed after an error. */
export async function plainUsageOf(path: readonly Command[]): Promise<string> {
  const command = path.at(-1)!
  const words = pathOf(path)
  const useLine = `${[...path.slice(0, -1).map(({ name }) => name), command.use].join(' ')} [flags]`
  const sections = [`Usage:\n  ${command.run === undefined ? `${words} [command]` : useLine}\n`]
  if (command.commands !== undefined) {
    const shown = command.commands.filter((entry) => entry.isHidden !== true)
    const commands = await Promise.all(shown.map((entry) => entry.load()))
    const rows = commands.map(({ name, short }): Row => [`  ${name.padEnd(NAME_WIDTH)}`, short])
    sections.push(`Available Commands:\n${columns(rows, 1)}`)
  }
  const help: FlagSpec = { name: 'help', short: 'h', type: 'bool', usage: `help for ${command.name}` }
  sections.push(`Flags:\n${flagLines([help, ...(command.flags ?? []), ...(command.sharedFlags ?? [])])}`)
  const inherited = path.slice(0, -1).flatMap(({ sharedFlags = [] }) => sharedFlags)
  if (inherited.length > 0) sections.push(`Global Flags:\n${flagLines(inherited)}`)
  if (command.commands !== undefined) {
    sections.push(`Use "${words} [command] --help" for more information about a command.\n`)
  }
  return sections.join('\n')
}

const NAME_WIDTH = 11

type Row = readonly [left: string, right: string]

/** One line per flag, sorted by name: `  -w, --write-out string   purpose (default "simple")`. */
export function flagLines(specs: readonly FlagSpec[]): string {
  const rows = specs
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map((spec): Row => {
      const type = spec.type === 'bool' ? '' : ` ${spec.type.replace('int64', 'int')}`
      const letter = spec.short === undefined ? '    ' : `-${spec.short}, `
      const isEmpty = spec.default === undefined || spec.default === ''
      const value = spec.type === 'string' ? `"${shownDefault(spec)}"` : shownDefault(spec)
      return [`  ${letter}--${spec.name}${type}`, `${spec.usage}${isEmpty ? '' : ` (default ${value})`}`]
    })
  return columns(rows, 3)
}

function columns(rows: readonly Row[], gap: number): string {
  const width = Math.max(...rows.map(([left]) => left.length)) + gap
  return rows.map(([left, right]) => `${left.padEnd(width)}${right}\n`).join('')
}
