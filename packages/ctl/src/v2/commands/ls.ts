import type { Command } from '../command.ts'
import { ask, keyOf, quorumFlag, recursiveFlag, sortFlag } from '../key-command.ts'
import { showAnswer } from '../keys-output.ts'
import { readKey, type Node } from '../keys.ts'
import { openClient } from '../open-client.ts'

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
    const answer = await ask(invocation, (signal) => readKey(client, key, options, signal))
    if (globals.text('output') !== 'simple') return showAnswer(answer, globals.text('output'), io)
    const { node } = answer
    const shown = node.dir ? (node.nodes ?? []) : [node]
    io.out([...keysOf(shown, flags.bool('p') ? '/' : '')].map((line) => `${line}\n`).join(''))
  },
}

/** Yields the keys of `nodes` in pre-order. */
function* keysOf(nodes: readonly Node[], behindDirectories: string): Generator<string> {
  for (const { key, dir, nodes: children = [] } of nodes) {
    yield dir ? key + behindDirectories : key
    yield* keysOf(children, behindDirectories)
  }
}
