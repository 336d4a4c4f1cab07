import { bytesOf } from '@etcd-ts/api'
import type { Command, Invocation } from '../cli/command.ts'
import { badArguments } from '../process/exit.ts'
import { Mirror } from './mirror.ts'
import { accessOf, openSession } from '../connection/session.ts'

const COUNT_INTERVAL_MS = 30_000

export const makeMirror: Command = {
  name: 'make-mirror',
  use: 'make-mirror [options] <destination>',
  argumentsMax: 'checked',
  short: 'Mirrors keys to another cluster continuously',
  notes: [
    'Copies all keys, or those under --prefix, to the endpoint <destination>, and then replicates every change until',
    'interrupted. Every 30 seconds, prints the number of keys written and deleted so far.',
    '',
    'Each key and each revision takes a round trip to the destination, so run the command near it.',
  ].join('\n'),
  flags: [
    { name: 'prefix', type: 'string', usage: 'copy only keys that start with this prefix' },
    {
      name: 'rev',
      type: 'int64',
      newer: true,
      usage: 'start at this revision and skip the initial copy; 0: copy first',
    },
    {
      name: 'max-txn-ops',
      type: 'uint',
      default: '128',
      newer: true,
      usage: 'maximum number of operations per transaction; 0: no limit',
    },
    { name: 'dest-prefix', type: 'string', usage: 'prefix that replaces --prefix at the destination' },
    { name: 'no-dest-prefix', type: 'bool', usage: 'remove --prefix from the keys at the destination' },
    { name: 'dest-cert', type: 'string', usage: 'TLS client certificate file for the destination' },
    { name: 'dest-key', type: 'string', usage: 'TLS client key file for the destination' },
    {
      name: 'dest-cacert',
      type: 'string',
      usage: 'CA bundle for verifying the destination',
    },
    {
      name: 'dest-insecure-transport',
      type: 'bool',
      default: 'true',
      usage: 'connect without TLS to a destination without a scheme, unless a certificate is given',
    },
    {
      name: 'dest-user',
      type: 'string',
      newer: true,
      usage: 'user at the destination, NAME[:PASSWORD]; prompts for a missing password',
    },
    { name: 'dest-password', type: 'string', newer: true, usage: 'password at the destination' },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [endpoint] = args
  if (endpoint === undefined || args.length > 1) {
    throw badArguments('make-mirror takes one destination argument')
  }
  const prefix = flags.text('prefix')
  const destinationPrefix = flags.text('dest-prefix')
  const isCut = flags.bool('no-dest-prefix')
  if (isCut && destinationPrefix !== '') {
    throw badArguments('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one')
  }
  const revision = flags.integer('rev')
  const session = await openSession(invocation)
  const access = await accessOf(invocation, 'dest-', 'Destination Password: ')
  const mirror = new Mirror({
    destination: await session.connect([endpoint], { access }),
    source: await session.connect(),
    prefix: bytesOf(prefix),
    destinationPrefix: bytesOf(isCut || destinationPrefix !== '' ? destinationPrefix : prefix),
    // There are no changes before revision 2.
    fromRevision: revision > 1n ? revision : 0n,
    operationsMax: Number(flags.integer('max-txn-ops')),
  })
  await io.queueOutput?.()
  const timer = setInterval(() => io.out(`${mirror.count}\n`), COUNT_INTERVAL_MS)
  try {
    await mirror.run()
  } finally {
    clearInterval(timer)
  }
}
