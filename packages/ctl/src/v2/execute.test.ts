import assert from 'node:assert/strict'
import { test } from 'node:test'
import { COMPAT_VERSION } from '@etcd-ts/api'
import { MemoryIo } from '../testing/memory-io.ts'
import { execute } from './execute.ts'
import type { Command, Group } from './command.ts'
import { Failure } from './failure.ts'

const put: Command = {
  name: 'put',
  usage: 'puts',
  argsUsage: '<key>',
  description: 'First.\n\nSecond,\nto its end.',
  flags: [{ names: ['ttl', 't'], type: 'int', usage: 'seconds' }],
  run({ args, flags, globals, io }) {
    io.out(`${args.join(',')} ttl=${flags.integer('t')} o=${globals.text('output')}\n`)
  },
}
const list: Command = { name: 'list', usage: 'lists', argsUsage: ' ', run: ({ io }) => io.out('listed\n') }
const member: Group = {
  name: 'member',
  usage: 'manages members',
  commands: [{ name: 'list', load: () => Promise.resolve(list) }],
}
const program: Group = {
  name: 'ctl',
  usage: 'a program',
  flags: [{ names: ['output', 'o'], type: 'string', default: 'simple', usage: 'a `format`' }],
  commands: [
    { name: 'put', load: () => Promise.resolve(put) },
    { name: 'member', load: () => Promise.resolve(member) },
  ],
}

/** @returns the exit code, what was printed, and the text of the failure */
async function call(...args: string[]): Promise<[exit: number, stdout: string, text: string]> {
  const io = new MemoryIo()
  try {
    await execute(program, args, io)
    return [0, io.stdout, '']
  } catch (error) {
    assert.ok(error instanceof Failure)
    return [error.code, io.stdout, error.message]
  }
}

const PROGRAM_HELP = `NAME:
   ctl - a program

USAGE:
   ctl [global options] command [command options] [arguments...]

VERSION:
   ${COMPAT_VERSION}

COMMANDS:
   put      puts
   member   manages members
   help, h  Shows a list of commands or help for one command

GLOBAL OPTIONS:
   --output format, -o format  a format (default: "simple")
   --help, -h                  show help
   --version, -v               print the version
`
const GROUP_HELP = `NAME:
   ctl member - manages members

USAGE:
   ctl member command [command options] [arguments...]

COMMANDS:
   list  lists

OPTIONS:
   --help, -h  show help
   ${''}
`
const COMMAND_HELP = `NAME:
   ctl put - puts

USAGE:
   ctl put [command options] <key>

DESCRIPTION:
   First.

   Second,
   to its end.

OPTIONS:
   --ttl value, -t value  seconds (default: 0)
   ${''}
`
const LIST_HELP = `NAME:
   ctl member list - lists

USAGE:
   ctl member list ${' '}
`

for (const { args, stdout } of [
  { args: [], stdout: PROGRAM_HELP },
  { args: ['-h', 'put'], stdout: PROGRAM_HELP },
  { args: ['help'], stdout: PROGRAM_HELP },
  {
    args: [''],
    stdout: PROGRAM_HELP.replace('[global options] command', 'command')
      .replace(/VERSION:\n.*\n\n/, '')
      .replace('GLOBAL OPTIONS', 'OPTIONS')
      .replace(/$/, '   \n'),
  },
  { args: ['member'], stdout: GROUP_HELP },
  { args: ['member', '--help', 'list'], stdout: GROUP_HELP },
  { args: ['put', 'k', '-h'], stdout: COMMAND_HELP },
  { args: ['h', 'put', 'member'], stdout: COMMAND_HELP },
  { args: ['member', 'help', 'list'], stdout: LIST_HELP },
  { args: ['member', 'list', '-h'], stdout: LIST_HELP },
  {
    args: ['help', 'member'],
    stdout: 'NAME:\n   ctl member - manages members\n\nUSAGE:\n   ctl member [arguments...]\n',
  },
  {
    args: ['help', '-h'],
    stdout: 'NAME:\n    - Shows a list of commands or help for one command\n\nUSAGE:\n    [command]\n',
  },
  { args: ['-v', 'put'], stdout: `etcdctl version: ${COMPAT_VERSION}\nAPI version: 2\n` },
  { args: ['-o', 'x', 'put', 'a', '--ttl=3'], stdout: 'a ttl=3 o=x\n' },
  { args: ['--', 'member', 'list'], stdout: 'listed\n' },
]) {
  void test(`ctl ${args.join(' ')}`, async () => assert.deepEqual(await call(...args), [0, stdout, '']))
}

const NOPE = 'flag provided but not defined: -nope'
const TWO = 'Cannot use two forms of the same flag: h help'

for (const { args, exit, stdout, text } of [
  { args: ['--nope', 'put'], exit: 1, stdout: `Incorrect Usage. ${NOPE}\n\n${PROGRAM_HELP}`, text: NOPE },
  { args: ['member', '-nope'], exit: 1, stdout: `Incorrect Usage. ${NOPE}\n\n${GROUP_HELP}`, text: NOPE },
  { args: ['put', '-nope'], exit: 1, stdout: `Incorrect Usage: ${NOPE}\n\n${COMMAND_HELP}`, text: NOPE },
  { args: ['-h', '-help'], exit: 1, stdout: `${TWO}\n${PROGRAM_HELP}`, text: TWO },
  { args: ['member', '-h', '-help'], exit: 1, stdout: `${TWO}\n\n${GROUP_HELP}`, text: TWO },
  { args: ['put', '-h', '-help'], exit: 1, stdout: `Incorrect Usage: ${TWO}\n\n${COMMAND_HELP}`, text: TWO },
  { args: ['get'], exit: 3, stdout: '', text: "No help topic for 'get'" },
  { args: ['help', 'get'], exit: 3, stdout: '', text: "No help topic for 'get'" },
  { args: ['member', 'add'], exit: 3, stdout: '', text: "No help topic for 'add'" },
]) {
  void test(`ctl ${args.join(' ')} fails`, async () =>
    assert.deepEqual(await call(...args), [exit, stdout, text]))
}
