/** Resolves a command line to a command and runs it, with the usage errors of etcdctl. */
import { editDistance, quote } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import type { Hints } from '../hints/hints.ts'
import { ExitCode, ExitError } from '../process/exit.ts'
import type { Io } from '../process/io.ts'
import { FlagSet, type FlagSpec } from './flags.ts'
import { pathOf, type Command, type CommandEntry } from './command.ts'
import { checkArguments } from './surplus.ts'
import { type Style, outputVersionFlag, styleOf } from '../output/style.ts'

/** A resolved command: the path from the root to it, and the remaining arguments. */
export interface Found {
  readonly path: readonly Command[]
  readonly args: readonly string[]
}

const HELP: FlagSpec = { name: 'help', short: 'h', type: 'bool', usage: '' }

/** @throws ExitError for everything but success */
export async function execute(root: Command, args: readonly string[], io: Io, hints?: Hints): Promise<void> {
  const repeatsIn = (style: Style): boolean => root.hasPlainHelp === true || style.repeatsUsageError
  const found = await find(root, args).catch((error: unknown) => {
    const repeats = repeatsIn(styleIn(args, flagsOf([root]), io))
    io.err(`Error: ${messageOf(error)}\nRun '${root.name} --help' for usage.\n`)
    throw new ExitError(ExitCode.Error, repeats ? messageOf(error) : '', { cause: error })
  })
  const command = found.path.at(-1)!
  const flags = flagsOf(found.path)
  const style = styleIn(found.args, flags, io)
  const repeats = repeatsIn(style)
  let rest: string[]
  try {
    rest = flags.parse(found.args)
    if (command.noArguments === true && rest.length > 0) {
      throw new Error(`unknown command ${quote(rest[0]!)} for "${pathOf(found.path)}"`)
    }
    if (command.oneArgument === true && style.checksOneArgument && !flags.bool('help')) {
      if (rest.length !== 1) throw new Error(`accepts 1 arg(s), received ${rest.length}`)
      if (!command.run) throw new Error(`invalid argument ${quote(rest[0]!)} for "${pathOf(found.path)}"`)
    }
    if (!command.run && !flags.bool('help') && rest.length > 0 && rest[0] !== 'help') {
      throw new Error(`unknown command ${quote(rest[0]!)} for "${pathOf(found.path)}"`)
    }
  } catch (error) {
    return usageError(found.path, messageOf(error), io, repeats)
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
    return usageError(found.path, `required flag(s) ${names.join(', ')} not set`, io, repeats)
  }
  checkArguments(found.path, { flags, args: rest, io })
  // A group's flag overrides its variable instead of conflicting with it, as documented.
  const globals = found.path.flatMap((owner) =>
    (owner.sharedFlags ?? []).filter(({ name }) => owner === root || !flags.changed(name)),
  )
  await command.run({ args: rest, flags, globals, command, root, io, hints })
}

/** The style of a command line that may be invalid, so that parsing it would stop before `--output-version`. */
function styleIn(args: readonly string[], flags: FlagSet, io: Io): Style {
  const flag = `--${outputVersionFlag.name}`
  let version = ''
  for (let at = 0; at < args.length && args[at] !== '--'; at++) {
    const arg = args[at]!
    if (arg === flag) version = args[++at] ?? ''
    else if (arg.startsWith(`${flag}=`)) version = arg.slice(flag.length + 1)
    else if (flags.takesValue(arg)) at++
  }
  return styleOf({ text: () => version }, io)
}

export async function helpOf(path: readonly Command[]): Promise<string> {
  return path[0]?.hasPlainHelp === true
    ? (await import('./plain-help.ts')).plainHelpOf(path)
    : (await import('./help.ts')).usageOf(path)
}

/** Prints a flag error and the command's usage. */
async function usageError(path: readonly Command[], text: string, io: Io, repeats: boolean): Promise<never> {
  io.err(`Error: ${text}\n`)
  if (path[0]?.hasPlainHelp === true) io.err(await (await import('./plain-help.ts')).plainUsageOf(path))
  else io[repeats ? 'out' : 'err'](await helpOf(path))
  io.err('\n')
  throw new ExitError(ExitCode.Error, repeats ? text : '')
}

export function flagsOf(path: readonly Command[]): FlagSet {
  const flags = new FlagSet()
  flags.add([HELP])
  flags.add(path.at(-1)!.flags ?? [])
  for (const command of path) flags.add(command.sharedFlags ?? [])
  return flags
}

/**
 * Resolves the command in `args` by name or unique prefix. Flags may appear before and between the command words.
 *
 * @throws Error if the first word is not a top-level command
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

/** The index of the first positional argument, or `args.length` if there is none. */
function firstWord(args: readonly string[], flags: FlagSet): number {
  for (let at = 0; at < args.length; at++) {
    const arg = args[at]!
    if (arg === '--') break
    const long = arg.startsWith('--')
    if (arg === '') continue
    if (!arg.startsWith('-')) return at
    const hasValueAfter = !arg.includes('=') && (long || arg.length === 2)
    if (hasValueAfter && !flags.standsAlone(arg.slice(long ? 2 : 1))) at++ // an unknown flag is assumed to take a value
  }
  return args.length
}

function match(entries: readonly CommandEntry[], word: string): CommandEntry | undefined {
  const exact = entries.find((entry) => entry.name === word)
  if (exact) return exact
  const meant = oldestOf(entries.filter((entry) => entry.name.startsWith(word)))
  return meant.length === 1 ? meant[0] : undefined
}

/** The entries that etcdctl 3.4 also has, or all of them if there are no such entries. */
function oldestOf(entries: readonly CommandEntry[]): readonly CommandEntry[] {
  const old = entries.filter((entry) => entry.isNewer !== true)
  return old.length > 0 ? old : entries
}

function suggestions(entries: readonly CommandEntry[], word: string): string {
  const typed = word.toLowerCase()
  const near = oldestOf(
    entries.filter(
      ({ name }) => !/^(help$|__)/.test(name) && (name.startsWith(typed) || editDistance(typed, name) <= 2),
    ),
  )
  if (near.length === 0) return ''
  return `\n\nDid you mean this?\n${near.map(({ name }) => `\t${name}\n`).join('')}`
}
