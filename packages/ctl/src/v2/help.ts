/** Help output for the v2 API, in the layout of etcdctl 3.4. */
import { COMPAT_VERSION } from '@etcd-ts/api'
import { HELP_FLAG, VERSION_FLAG, type Command, type Group, type GroupPath } from './command.ts'
import { flagRow, type FlagSpec } from './flags.ts'

type Row = readonly [left: string, right: string]

/** The help of the program. `GROUP help` uses the same layout. */
export async function programHelp(path: GroupPath): Promise<string> {
  return [
    heading(path),
    `USAGE:\n   ${nameOf(path)} [global options] command [command options] [arguments...]\n`,
    `VERSION:\n   ${COMPAT_VERSION}\n`,
    `COMMANDS:\n${columns(await commandRows(path))}`,
    `GLOBAL OPTIONS:\n${columns(flagsOf(path).map(flagRow))}`,
  ].join('\n')
}

export async function groupHelp(path: GroupPath): Promise<string> {
  return [
    heading(path),
    `USAGE:\n   ${nameOf(path)} command [command options] [arguments...]\n`,
    `COMMANDS:\n${columns(await commandRows(path))}`,
    `OPTIONS:\n${columns(flagsOf(path).map(flagRow))}   \n`,
  ].join('\n')
}

/** The help of one command in the group `path`. `help GROUP` uses the same layout. */
export function commandHelp(path: GroupPath, command: Command | Group): string {
  // As in etcdctl, the top-level `help` command is printed without a name.
  const name = command.name === 'help' && path.length === 1 ? '' : `${nameOf(path)} ${command.name}`
  const { flags = [], argsUsage = '[arguments...]', description } = 'run' in command ? command : {}
  const options = flags.length > 0 ? ' [command options]' : ''
  const sections = [`NAME:\n   ${name} - ${command.usage}\n`, `USAGE:\n   ${name}${options} ${argsUsage}\n`]
  if (description !== undefined)
    sections.push(`DESCRIPTION:\n   ${description.replace(/\n(?!\n)/g, '\n   ')}\n`)
  if (flags.length > 0) sections.push(`OPTIONS:\n${columns(flags.map(flagRow))}   \n`)
  return sections.join('\n')
}

function heading(path: GroupPath): string {
  return `NAME:\n   ${nameOf(path)} - ${path.at(-1)!.usage}\n`
}

function nameOf(path: GroupPath): string {
  return path.map(({ name }) => name).join(' ')
}

function flagsOf(path: GroupPath): FlagSpec[] {
  return path.length === 1 ? [...(path[0].flags ?? []), HELP_FLAG, VERSION_FLAG] : [HELP_FLAG]
}

async function commandRows(path: GroupPath): Promise<Row[]> {
  const loaded = await Promise.all(path.at(-1)!.commands.map((entry) => entry.load()))
  const rows = loaded.map(({ name, usage }): Row => [name, usage])
  // Groups accept `help` too, but do not list it.
  if (path.length === 1) rows.push(['help, h', 'Shows a list of commands or help for one command'])
  return rows
}

function columns(rows: readonly Row[]): string {
  const width = Math.max(...rows.map(([left]) => left.length)) + 2
  return rows.map(([left, right]) => `   ${left.padEnd(width)}${right}\n`).join('')
}
