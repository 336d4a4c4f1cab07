/**
 * The tree of commands. A command is found by its name or by a prefix of that name alone, and has the help and the
 * error texts that etcdctl's users know. Its file is loaded when the command runs or its help is printed.
 */
import { editDistance, quote } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { ExitCode, ExitError } from '../process/exit.ts'
import type { Io } from '../process/io.ts'
import { FlagSet, type FlagSpec } from './flags.ts'

/** One command, or a group of commands when it has `commands` and no `run`. */
export interface Command {
  readonly name: string
  /** The usage line after the parent's path: `get [options] <key> [range_end]`. */
  readonly use: string
  /** One line for lists. */
  readonly short: string
  /** Paragraphs for its own help. */
  readonly long?: string
  /** Paragraphs where etcdctl 3.4 has none, which stand below the usage line. */
  readonly notes?: string
  readonly flags?: readonly FlagSpec[]
  /** Flags that its commands accept as well. */
  readonly sharedFlags?: readonly FlagSpec[]
  readonly commands?: readonly CommandEntry[]
  /** Of a root: its help has the plain layout of newer programs. */
  readonly hasPlainHelp?: true
  /** The command takes no arguments. */
  readonly noArguments?: true
  readonly run?: (invocation: Invocation) => Promise<void>
}

/** A command by name, before its file is loaded. */
export interface CommandEntry {
  readonly name: string
  readonly load: () => Promise<Command>
  /** Lists and completions leave it out. */
  readonly isHidden?: true
  /** Etcd 3.4 does not have it. What is short for one of its commands, or close to it, goes on to mean that one. */
  readonly isNewer?: true
}

/** The parameters of a command's `run`. */
export interface Invocation {
  readonly args: readonly string[]
  readonly flags: FlagSet
  /** Flags of the root: those that environment variables may set. */
  readonly globals: readonly FlagSpec[]
  readonly command: Command
  readonly root: Command
  readonly io: Io
}

/** A command that was found: itself after its parents, and the arguments left for it. */
export interface Found {
  readonly path: readonly Command[]
  readonly args: readonly string[]
}

const HELP: FlagSpec = { name: 'help', short: 'h', type: 'bool', usage: '' }

/**
 * Runs `args` on the tree of `root`.
 *
 * @throws ExitError for everything but success
 */
export async function execute(root: Command, args: readonly string[], io: Io): Promise<void> {
  const found = await find(root, args).catch((error: unknown) => {
    io.err(`Error: ${messageOf(error)}\nRun '${root.name} --help' for usage.\n`)
    throw new ExitError(ExitCode.Error, messageOf(error), { cause: error })
  })
  const command = found.path.at(-1)!
  const flags = flagsOf(found.path)
  let rest: string[]
  try {
    rest = flags.parse(found.args)
    if (command.noArguments === true && rest.length > 0) {
      throw new Error(`unknown command ${quote(rest[0]!)} for "${pathOf(found.path)}"`)
    }
  } catch (error) {
    return refuse(found.path, messageOf(error), io)
  }
  if (flags.bool('help') || !command.run) {
    io.out(await helpOf(found.path))
    return
  }
  const missing = (command.flags ?? []).filter(
    ({ name, required }) => required === true && !flags.changed(name),
  )
  if (missing.length > 0) {
    const names = missing.map(({ name }) => quote(name)).toSorted()
    return refuse(found.path, `required flag(s) ${names.join(', ')} not set`, io)
  }
  const globals = root.sharedFlags ?? []
  await command.run({ args: rest, flags, globals, command, root, io })
}

/** The help of the last command of `path`. */
export async function helpOf(path: readonly Command[]): Promise<string> {
  return path[0]?.hasPlainHelp === true
    ? (await import('./plain-help.ts')).plainHelpOf(path)
    : (await import('./help.ts')).usageOf(path)
}

/** Says what is wrong with the flags of a command, and how it is used. */
async function refuse(path: readonly Command[], text: string, io: Io): Promise<never> {
  io.err(`Error: ${text}\n`)
  if (path[0]?.hasPlainHelp === true) io.err(await (await import('./plain-help.ts')).plainUsageOf(path))
  else io.out(await helpOf(path))
  io.err('\n')
  throw new ExitError(ExitCode.Error, text)
}

/** All flags that the last command of `path` accepts. */
export function flagsOf(path: readonly Command[]): FlagSet {
  const flags = new FlagSet()
  flags.add([HELP])
  flags.add(path.at(-1)!.flags ?? [])
  for (const command of path) flags.add(command.sharedFlags ?? [])
  return flags
}

/** The words that call the last command of `path`. */
export function pathOf(path: readonly Command[]): string {
  return path.map((command) => command.name).join(' ')
}

/**
 * Finds the command that `args` ask for. Flags may stand before and between the words of its path.
 *
 * @throws Error when the first word is no command of the root
 */
export async function find(root: Command, args: readonly string[]): Promise<Found> {
  const path = [root]
  let rest = [...args]
  for (;;) {
    const at = firstWord(rest, flagsOf(path))
    const word = rest[at]
    const entries = path.at(-1)!.commands ?? []
    const entry = word === undefined ? undefined : match(entries, word)
    if (entry) {
      path.push(await entry.load())
      rest = rest.toSpliced(at, 1)
    } else if (word !== undefined && path.length === 1) {
      throw new Error(`unknown command ${quote(word)} for "${root.name}"${suggestions(entries, word)}`)
    } else {
      return { path, args: rest }
    }
  }
}

/** Index of the first argument that is neither a flag nor the value of one; the length when there is none. */
function firstWord(args: readonly string[], flags: FlagSet): number {
  for (let at = 0; at < args.length; at++) {
    const arg = args[at]!
    if (arg === '--') break
    const long = arg.startsWith('--')
    if (arg === '') continue
    if (!arg.startsWith('-')) return at
    const hasValueAfter = !arg.includes('=') && (long || arg.length === 2)
    if (hasValueAfter && !flags.standsAlone(arg.slice(long ? 2 : 1))) at++ // unknown flags are taken to have a value
  }
  return args.length
}

function match(entries: readonly CommandEntry[], word: string): CommandEntry | undefined {
  const exact = entries.find((entry) => entry.name === word)
  if (exact) return exact
  const meant = oldestOf(entries.filter((entry) => entry.name.startsWith(word)))
  return meant.length === 1 ? meant[0] : undefined
}

/** Those of `entries` that etcd 3.4 has, or all if it has none. */
function oldestOf(entries: readonly CommandEntry[]): readonly CommandEntry[] {
  const old = entries.filter((entry) => entry.isNewer !== true)
  return old.length > 0 ? old : entries
}

function suggestions(entries: readonly CommandEntry[], word: string): string {
  const typed = word.toLowerCase()
  const near = oldestOf(
    entries.filter(
      ({ name }) => name !== 'help' && (name.startsWith(typed) || editDistance(typed, name) <= 2),
    ),
  )
  if (near.length === 0) return ''
  return `\n\nDid you mean this?\n${near.map(({ name }) => `\t${name}\n`).join('')}`
}
