/** Reads the commands, flags and flag values from the help of etcd's own programs. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

export interface HelpFlag {
  readonly name: string
  readonly short: string | undefined
  /** Undefined if the help does not say. */
  readonly isBoolean: boolean | undefined
  /** The default, if there is one, and the values that the description lists. */
  readonly values: readonly string[]
}

export interface HelpCommand {
  /** Empty for the program itself. */
  readonly words: readonly string[]
  readonly flags: readonly HelpFlag[]
}

/** The command `words` of a program that is built with cobra, and all commands below it. */
export async function readCommands(program: string, words: readonly string[] = []): Promise<HelpCommand[]> {
  const text = await outputOf(program, [...words, '--help'])
  // etcdctl 3.7 shows its global flags only under this command.
  const globals = words.join() === 'options' ? await outputOf(program, words) : ''
  const commands: HelpCommand[] = [{ words, flags: cobraFlags(text + globals) }]
  const lists = text.match(/^(?:COMMANDS:|[A-Z][\w -]+ [cC]ommands:?)\n(?:[\t ].*\n)+/gm) ?? []
  const names = new Set(lists.join('').match(/(?<=^(?:\t| {2}))[a-z][\w-]*/gm))
  for (const name of names) commands.push(...(await readCommands(program, [...words, name])))
  return commands
}

/** The flags of the server, whose help is written by hand: `  --name 'default'`, and an indented description. */
export async function readServerFlags(program: string): Promise<HelpFlag[]> {
  const text = await outputOf(program, ['--help'])
  return [...text.matchAll(/^ {2}--([\w-]+)(.*)\n((?:(?: {3,}|\t).*\n)*)/gm)].map(([, name, rest, about]) => {
    const shown = /^ +(?:'(.*)'|(\d\w*))/.exec(rest!)
    // A default such as `math.MaxUint32` is a name in etcd's source.
    const byDefault = (shown?.[1] ?? shown?.[2])?.replace('math.MaxUint32', String(2 ** 32 - 1))
    return { name: name!, short: undefined, isBoolean: undefined, values: valuesOf(byDefault, about!) }
  })
}

async function outputOf(program: string, args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(program, args, { env: {} })
  return stdout + stderr
}

/** A flag in cobra's layout, `-w, --write-out string  about (default "x")`, or in etcdctl's older one, `--write-out="x"\tabout`. */
const FLAG_LINE = /^ +(?:-(\w), )?--([\w-]+)(?:\[=(\w+)\]|=(\S*)| (\w+))?[\t ]+(.*)$/gm

function cobraFlags(text: string): HelpFlag[] {
  return [...text.matchAll(FLAG_LINE)].map(([, short, name, boolean, value, type, about]) => {
    const shown = boolean ?? value ?? /\(default (\S+)\)$/.exec(about!)?.[1]
    const isBoolean = value === undefined && type === undefined
    return { name: name!, short, isBoolean, values: valuesOf(shown?.replace(/^["[]|["\]]$/g, ''), about!) }
  })
}

/** The ways in which descriptions list values. The first group is one value, or several with separators. */
const LISTS: readonly RegExp[] = [
  /output format \((.*?)\)/g,
  /; ((?:[A-Z]+,? )+or [A-Z]+)/g,
  /(?:Linearizable|Serializable)\((\w)\)/g,
  /\b([smlx]+\(\w+)\)/g,
  /(?:Possible values:|Only supports|one of:) (.*?)(?:\.\s| \(|\.?$)/gm,
  /\((\w+ and \w+) are supported/g,
  /(?<!Interpret )'([a-z][a-z-]+)'/g,
  /^ +(\w+=true)\|false/gm,
]

function valuesOf(byDefault: string | undefined, about: string): string[] {
  const lists = LISTS.flatMap((pattern) => [...about.matchAll(pattern)].map(([, list]) => list!))
  const listed = lists.flatMap((list) => list.split(/,? (?:or|and) |, |[|(]/))
  return [...new Set([byDefault ?? '', ...listed])].filter((value) => value !== '')
}
