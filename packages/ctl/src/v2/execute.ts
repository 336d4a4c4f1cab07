/** Resolves a v2 command line and runs it. Global flags precede the command; its own may appear among its arguments. */
import { COMPAT_VERSION, surplusArguments } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import type { Io } from '../process/io.ts'
import { ExitCode, Failure, failed } from './failure.ts'
import { Flags } from './flags.ts'
import {
  HELP_FLAG,
  VERSION_FLAG,
  type Command,
  type Group,
  type GroupPath,
  type Invocation,
} from './command.ts'

export async function execute(program: Group, args: readonly string[], io: Io): Promise<void> {
  const flags = new Flags([...(program.flags ?? []), HELP_FLAG, VERSION_FLAG])
  await runGroup([program], flags, { args, globals: flags, io })
}

type Call = Omit<Invocation, 'flags'>

async function runGroup(path: GroupPath, flags: Flags, { args, globals, io }: Call): Promise<void> {
  const isProgram = path.length === 1
  const help = async (): Promise<string> => {
    const { groupHelp, programHelp } = await import('./help.ts')
    return isProgram ? programHelp(path) : groupHelp(path)
  }
  let rest: string[]
  let prefix = 'Incorrect Usage. '
  let suffix = '\n\n'
  try {
    rest = flags.parse(args)
    prefix = ''
    suffix = isProgram ? '\n' : '\n\n'
    flags.checkAliases()
  } catch (error) {
    io.out(prefix + messageOf(error) + suffix + (await help()))
    throw new Failure(ExitCode.BadArguments, messageOf(error), { cause: error })
  }
  const showsVersion = isProgram && !flags.bool('help') && flags.bool('version')
  if (showsVersion) io.out(`etcdctl version: ${COMPAT_VERSION}\nAPI version: 2\n`)
  else if (flags.bool('help') || rest.length === 0) io.out(await help())
  else await runWord(path, { args: rest, globals, io })
}

/** Runs the command that the first of `args` names. */
async function runWord(path: GroupPath, { args: [word = '', ...args], globals, io }: Call): Promise<void> {
  const found = await find(path, word)
  if (found === undefined) {
    io.out(await topicHelp(path, word))
  } else if ('commands' in found) {
    await runGroup([...path, found], new Flags([HELP_FLAG]), { args, globals, io })
  } else {
    await runCommand(path, found, { args, globals, io })
  }
}

async function runCommand(path: GroupPath, command: Command, { args, globals, io }: Call): Promise<void> {
  const flags = new Flags([...(command.flags ?? []), HELP_FLAG])
  const help = async (): Promise<string> => (await import('./help.ts')).commandHelp(path, command)
  const runsProgram = command.argsUsage.endsWith('...]')
  let rest: string[]
  try {
    rest = flags.parse(flags.toFront(args, { runsProgram }))
    flags.checkAliases()
  } catch (error) {
    io.out(`Incorrect Usage: ${messageOf(error)}\n\n${await help()}`)
    throw new Failure(ExitCode.BadArguments, messageOf(error), { cause: error })
  }
  if (flags.bool('help')) return io.out(await help())
  const countMax =
    runsProgram || command.checksArguments ? Infinity : (command.argsUsage.match(/\S+/g)?.length ?? 0)
  const name = [...path.slice(1), command].map((each) => each.name).join(' ')
  const surplus = surplusArguments(name, rest, countMax)
  if (surplus !== undefined) throw failed(ExitCode.BadArguments, surplus)
  await command.run({ args: rest, flags, globals, io })
}

/** Returns the help for the command or group `word`. @throws Failure if there is none */
async function topicHelp(path: GroupPath, word: string): Promise<string> {
  const { commandHelp, groupHelp } = await import('./help.ts')
  if (word === '') return groupHelp(path)
  const found = await find(path, word)
  if (found === undefined) throw new Failure(ExitCode.UnknownCommand, `No help topic for '${word}'`)
  return commandHelp(path, found)
}

async function find(path: GroupPath, word: string): Promise<Command | Group | undefined> {
  const entry = path.at(-1)!.commands.find(({ name }) => word === name)
  if (entry !== undefined) return entry.load()
  return word === 'help' || word === 'h' ? helpCommand(path) : undefined
}

function helpCommand(path: GroupPath): Command {
  return {
    name: 'help',
    usage: 'Shows a list of commands or help for one command',
    argsUsage: '[command]',
    checksArguments: true,
    async run({ args: [word], io }) {
      const { programHelp } = await import('./help.ts')
      io.out(word === undefined ? await programHelp(path) : await topicHelp(path, word))
    },
  }
}
