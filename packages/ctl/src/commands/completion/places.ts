import type { Command } from '../../cli/command.ts'

export interface Choice {
  readonly word: string
  readonly about: string
  /** Whether this is a flag that consumes the next word. */
  readonly hasValue: boolean
}

/** The candidates that can follow one command path. */
export interface Place {
  /** The commands typed so far, separated by spaces. Empty directly after the program name. */
  readonly path: string
  readonly commands: readonly Choice[]
  /** Excludes the global flags. */
  readonly flags: readonly Choice[]
  readonly takesKey: boolean
}

export interface Choices {
  /** Every command path, parents before their subcommands. */
  readonly places: readonly Place[]
  /** Flags that are valid at any position. */
  readonly globals: readonly Choice[]
}

/** The commands that take a key or a prefix, with the number of arguments before it. */
export const KEY_POSITIONS: ReadonlyMap<string, number> = new Map([
  ...'get put del watch ls export history undo du lock elect'.split(' ').map((name) => [name, 0] as const),
  ['diff', 2],
])

const HELP: Choice = { word: '--help', about: 'print help', hasValue: false }

export async function choicesOf(root: Command): Promise<Choices> {
  const { sharedFlags, ...bare } = root
  return { places: await walk(bare, '', []), globals: [HELP, ...flagChoices(sharedFlags)] }
}

async function walk(command: Command, path: string, inherited: readonly Choice[]): Promise<Place[]> {
  const shared = [...flagChoices(command.sharedFlags), ...inherited]
  const children = await Promise.all(
    (command.commands ?? []).filter((entry) => entry.isHidden !== true).map((entry) => entry.load()),
  )
  const place: Place = {
    path,
    commands: children.map(({ name, short }) => ({ word: name, about: short, hasValue: false })),
    flags: [...flagChoices(command.flags), ...shared],
    takesKey: KEY_POSITIONS.has(path),
  }
  const below = await Promise.all(
    children.map((child) => walk(child, `${path} ${child.name}`.trim(), shared)),
  )
  return [place, ...below.flat()]
}

function flagChoices(flags: Command['flags'] = []): Choice[] {
  return flags.map(({ name, usage, type }) => ({
    word: `--${name}`,
    about: usage,
    hasValue: type !== 'bool',
  }))
}

export interface ScriptOptions {
  readonly program: string
  readonly descriptions: boolean
}
