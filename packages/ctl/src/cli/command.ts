/** The command tree of etcdctl and etcdutl. Commands are loaded lazily, when they run or their help is printed. */
import type { Hints } from '../hints/hints.ts'
import type { Io } from '../process/io.ts'
import type { FlagSet, FlagSpec } from './flags.ts'

/** One command, or a group of commands when it has `commands` and no `run`. */
export interface Command {
  readonly name: string
  /** The usage line after the parent's path: `get [options] <key> [range_end]`. */
  readonly use: string
  /** One-line summary for command lists. */
  readonly short: string
  /** Longer text for the command's own help. */
  readonly long?: string
  /** Like `long`, for a command without a DESCRIPTION in etcdctl 3.4. Printed below the usage line. */
  readonly notes?: string
  readonly flags?: readonly FlagSpec[]
  /** Flags that its subcommands accept as well. */
  readonly sharedFlags?: readonly FlagSpec[]
  readonly commands?: readonly CommandEntry[]
  /** Set on a root command to use the help layout of etcdutl instead of that of etcdctl 3.4. */
  readonly hasPlainHelp?: true
  /**
   * The parser rejects further arguments, so that none is dropped. Default: 0. `checked`: the command rejects them itself, as
   * it must where etcdctl has a message of its own.
   */
  readonly argumentsMax?: number | 'checked'
  /** The position of the argument that ends a key range, if there is one. */
  readonly rangeEndAt?: number
  /** etcd 3.7 requires exactly one argument. For a group, that is a subcommand. */
  readonly oneArgument?: true
  readonly noArguments?: true
  readonly run?: (invocation: Invocation) => Promise<void>
}

/** A command by name, before its file is loaded. */
export interface CommandEntry {
  readonly name: string
  readonly load: () => Promise<Command>
  /** Omitted from the help and from shell completion. */
  readonly isHidden?: true
  /** etcdctl 3.4 lacks this command. Abbreviations and suggestions prefer the older commands, to keep their meaning. */
  readonly isNewer?: true
}

export interface Invocation {
  readonly args: readonly string[]
  readonly flags: FlagSet
  /** The flags that environment variables can set: the global ones, and the unset ones of the command's group. */
  readonly globals: readonly FlagSpec[]
  readonly command: Command
  readonly root: Command
  readonly io: Io
  /** Set if standard error is a terminal. */
  readonly hints?: Hints | undefined
}

/** The full name of the last command of `path`, such as `etcdctl member add`. */
export function pathOf(path: readonly Command[]): string {
  return path.map((command) => command.name).join(' ')
}

/** The entries of commands that are loaded together with their group. */
export function entriesOf<Loaded extends { readonly name: string }>(
  ...commands: readonly Loaded[]
): { readonly name: string; readonly load: () => Promise<Loaded> }[] {
  return commands.map((command) => ({ name: command.name, load: () => Promise.resolve(command) }))
}
