/** The command tree of etcdctl for the v2 API. Commands are loaded lazily, when they run or their help is printed. */
import type { Io } from '../process/io.ts'
import type { Flags, FlagSpec } from './flags.ts'

export interface Command {
  readonly name: string
  /** One-line summary for command lists. */
  readonly usage: string
  /** The arguments in the usage line, such as `<key> <value>`. A single space means none. Further ones are rejected. */
  readonly argsUsage: string
  /** The command counts its arguments itself, as it must where etcdctl has a message of its own. */
  readonly checksArguments?: true
  /** Longer text for the command's own help. */
  readonly description?: string
  readonly flags?: readonly FlagSpec[]
  readonly run: (invocation: Invocation) => Promise<void> | void
}

/** A command with subcommands. The program itself is the root group. */
export interface Group {
  readonly name: string
  readonly usage: string
  readonly commands: readonly CommandEntry[]
  /** Only the root group has flags. */
  readonly flags?: readonly FlagSpec[]
}

/** A command or a group by name, before its file is loaded. */
export interface CommandEntry {
  readonly name: string
  readonly load: () => Promise<Command | Group>
}

export interface Invocation {
  readonly args: readonly string[]
  readonly flags: Flags
  readonly globals: Flags
  readonly io: Io
}

/** The groups from the root down to the current one. */
export type GroupPath = readonly [Group, ...Group[]]

export const HELP_FLAG: FlagSpec = { names: ['help', 'h'], type: 'bool', usage: 'show help' }
export const VERSION_FLAG: FlagSpec = { names: ['version', 'v'], type: 'bool', usage: 'print the version' }
