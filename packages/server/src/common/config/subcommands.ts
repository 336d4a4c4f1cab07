import {
  parseBool,
  parseDuration,
  parseInteger,
  quote,
  withoutAddressPasswords,
  surplusArguments,
} from '@etcd-ts/api'
import { splitHostPort } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import {
  type ProxyCommand,
  type ProxyFlag,
  type ProxyFlagType,
  groupUsage,
  isProxyCommand,
  proxyCommands,
  startUsage,
} from './proxy-flags.ts'

/** Exit immediately, after printing help or an error. */
interface Exit {
  readonly kind: 'exit'
  readonly code: number
  readonly stdout?: string
  readonly stderr?: string
}

export interface ProxyArguments {
  readonly kind: 'proxy'
  readonly command: ProxyCommand
  readonly flags: ProxyValues
}

/** @returns undefined unless the arguments are a valid command to start a proxy */
export function parseProxyArguments([command, ...args]: readonly string[]): ProxyArguments | undefined {
  const parsed = isProxyCommand(command) ? parseSubcommand(command, args) : undefined
  return parsed?.kind === 'proxy' ? parsed : undefined
}

/** Parses and validates the arguments after `etcd gateway` or `etcd grpc-proxy`, with etcd's messages. */
export function parseSubcommand(command: ProxyCommand, args: readonly string[]): Exit | ProxyArguments {
  const { group, about, flags } = proxyCommands[command]
  const start = firstPositional(args, flags) === 'start'
  const usage = start ? startUsage(command) : groupUsage(command)
  const parsed = parse(args, start ? flags : {})
  if (parsed.kind === 'invalid') {
    return { kind: 'exit', code: 1, stderr: `Error: ${parsed.error}\n${usage}\n` }
  }
  const [word, ...rest] = parsed.kind === 'parsed' ? parsed.positionals : []
  const error = start
    ? surplusArguments(`${command} start`, rest, 0)
    : word && word !== 'help' && `unknown command ${quote(word)} for "etcd ${command}"`
  if (error) return { kind: 'exit', code: 1, stderr: `Error: ${error}\n${usage}\n` }
  if (parsed.kind === 'help' || !start) {
    return { kind: 'exit', code: 0, stdout: `${start ? about : group}\n\n${usage}` }
  }
  const values = new ProxyValues(flags, parsed.given)
  if (command === 'gateway') {
    const bad = values.list('endpoints').find((endpoint) => !isAddress(endpoint))
    if (bad !== undefined)
      return {
        kind: 'exit',
        code: 1,
        stdout: `error parsing endpoint ${quote(withoutAddressPasswords(bad))}`,
      }
    const listen = values.text('listen-addr')
    if (!isAddress(listen)) {
      return { kind: 'exit', code: 1, stdout: `failed to validate listen address: ${listen}\n` }
    }
  }
  return { kind: 'proxy', command, flags: values }
}

/** Skips the flags before the subcommand, and their values. A request for help ends the search. */
function firstPositional(
  args: readonly string[],
  flags: Readonly<Record<string, ProxyFlag>>,
): string | undefined {
  for (let at = 0; at < args.length; at++) {
    const argument = args[at] ?? ''
    if (!argument.startsWith('-')) return argument
    if (['--', '--help', '-h'].includes(argument)) break
    const [type = 'bool'] = Object.hasOwn(flags, argument.slice(2)) ? flags[argument.slice(2)]! : []
    if (type !== 'bool') at++
  }
  return undefined
}

export class ProxyValues {
  readonly #flags: Readonly<Record<string, ProxyFlag>>
  readonly #given: ReadonlyMap<string, string>

  constructor(flags: Readonly<Record<string, ProxyFlag>>, given: ReadonlyMap<string, string>) {
    this.#flags = flags
    this.#given = given
  }

  isGiven(name: string): boolean {
    return this.#given.has(name)
  }

  text(name: string): string {
    return this.#given.get(name) ?? (this.#flags[name]?.[1] ?? '').replace(/^["[]|["\]]$/g, '')
  }

  list(name: string): string[] {
    return this.text(name)
      .split(',')
      .filter((part) => part !== '')
  }

  isOn(name: string): boolean {
    const text = this.text(name)
    return text !== '' && parseBool(text)
  }

  number(name: string): number {
    return Number(this.text(name))
  }

  milliseconds(name: string): number {
    const text = this.text(name)
    return text === '' ? 0 : Number(parseDuration(text) / 1_000_000n)
  }
}

function isAddress(text: string): boolean {
  const parts = splitHostPort(text.replace(/^\w+:\/\//, ''))
  return parts !== undefined && /^\d+$/.test(parts.port)
}

type Parsed =
  | {
      readonly kind: 'parsed'
      readonly given: ReadonlyMap<string, string>
      readonly positionals: readonly string[]
    }
  | { readonly kind: 'help' }
  | { readonly kind: 'invalid'; readonly error: string }

/** Flags take two dashes, and a value after `=` or in the next argument. */
function parse(args: readonly string[], flags: Readonly<Record<string, ProxyFlag>>): Parsed {
  const given = new Map<string, string>()
  const positionals: string[] = []
  for (let at = 0; at < args.length; at++) {
    const argument = args[at] ?? ''
    if (argument === '--')
      return { kind: 'parsed', given, positionals: [...positionals, ...args.slice(at + 1)] }
    if (!argument.startsWith('-') || argument === '-') {
      positionals.push(argument)
      continue
    }
    if (!argument.startsWith('--')) {
      if (argument[1] === 'h') return { kind: 'help' }
      return { kind: 'invalid', error: `unknown shorthand flag: '${argument[1]}' in ${argument}` }
    }
    const equals = argument.indexOf('=')
    const name = argument.slice(2, equals < 0 ? undefined : equals)
    if (name === 'help') return { kind: 'help' }
    const [type] = (Object.hasOwn(flags, name) ? flags[name] : undefined) ?? []
    if (type === undefined) return { kind: 'invalid', error: `unknown flag: --${name}` }
    let value = equals < 0 ? undefined : argument.slice(equals + 1)
    if (value === undefined && type === 'bool') value = 'true'
    if (value === undefined && at + 1 === args.length) {
      return { kind: 'invalid', error: `flag needs an argument: --${name}` }
    }
    value ??= args[++at] ?? ''
    const problem = syntaxErrorOf(type, value)
    if (problem !== undefined) {
      return { kind: 'invalid', error: `invalid argument ${quote(value)} for "--${name}" flag: ${problem}` }
    }
    const before = type === 'strings' ? given.get(name) : undefined
    given.set(name, before === undefined ? value : `${before},${value}`)
  }
  return { kind: 'parsed', given, positionals }
}

function syntaxErrorOf(type: ProxyFlagType, text: string): string | undefined {
  switch (type) {
    case 'string':
    case 'strings':
      return undefined
    case 'bool':
      return errorOf(() => parseBool(text))
    case 'duration':
      return errorOf(() => parseDuration(text))
    case 'int':
    case 'uint':
    case 'uint32': {
      const bits = type === 'uint32' ? 32 : 64
      return errorOf(() => parseInteger(text, { base: 0, signed: type === 'int', bits }))
    }
  }
}

function errorOf(read: () => unknown): string | undefined {
  try {
    read()
    return undefined
  } catch (error) {
    return messageOf(error)
  }
}
