/** The commands that read keys and directories. */
import type { Command } from '../command.ts'
import { ExitCode, Failure } from '../failure.ts'
import type { FlagSpec } from '../flags.ts'
import { keyOf, keysRequest, recursiveFlag } from '../key-command.ts'
import { printResponse } from '../keys-output.ts'
import { type Node, readKey } from '../keys.ts'
import { openClient } from '../open-client.ts'

const sortFlag: FlagSpec = { names: ['sort'], type: 'bool', usage: 'sort by name' }

const quorumFlag: FlagSpec = {
  names: ['quorum', 'q'],
  type: 'bool',
  usage: 'do a quorum (linearizable) read',
}

export const get: Command = {
  name: 'get',
  usage: 'reads a key',
  argsUsage: '<key>',
  flags: [sortFlag, quorumFlag],
  async run(invocation) {
    const { flags, globals, io } = invocation
    const client = await openClient(invocation)
    const key = keyOf(invocation)
    const options = { recursive: false, sorted: flags.bool('sort'), quorum: flags.bool('quorum') }
    const response = await keysRequest(invocation, (signal) => readKey(client, key, options, signal))
    if (response.node.dir) throw new Failure(ExitCode.BadArguments, `${response.node.key}: is a directory`)
    printResponse(response, globals.text('output'), io)
  },
}

export const ls: Command = {
  name: 'ls',
  usage: 'lists a directory',
  argsUsage: '[key]',
  flags: [
    sortFlag,
    recursiveFlag,
    { names: ['p'], type: 'bool', usage: 'append a slash to directories' },
    quorumFlag,
  ],
  async run(invocation) {
    const { flags, globals, io } = invocation
    const client = await openClient(invocation)
    const key = keyOf(invocation, '/')
    const options = {
      recursive: flags.bool('recursive'),
      sorted: flags.bool('sort'),
      quorum: flags.bool('quorum'),
    }
    const response = await keysRequest(invocation, (signal) => readKey(client, key, options, signal))
    if (globals.text('output') !== 'simple') return printResponse(response, globals.text('output'), io)
    const { node } = response
    const shown = node.dir ? (node.nodes ?? []) : [node]
    io.out([...keysOf(shown, flags.bool('p') ? '/' : '')].map((line) => `${line}\n`).join(''))
  },
}

/** Yields the keys of `nodes` in pre-order. */
function* keysOf(nodes: readonly Node[], directorySuffix: string): Generator<string> {
  for (const { key, dir, nodes: children = [] } of nodes) {
    yield dir ? key + directorySuffix : key
    yield* keysOf(children, directorySuffix)
  }
}
