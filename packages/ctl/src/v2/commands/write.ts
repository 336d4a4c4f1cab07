/** The commands that create, update and delete keys and directories. */
import { textOf } from '@etcd-ts/api'
import type { Command, Invocation } from '../command.ts'
import { ExitCode, failed } from '../failure.ts'
import type { FlagSpec } from '../flags.ts'
import { keyOf, keysRequest, recursiveFlag } from '../key-command.ts'
import { printResponse } from '../keys-output.ts'
import { createInOrder, deleteKey, type DeleteOptions, writeKey } from '../keys.ts'
import { openClient } from '../open-client.ts'

const ttlFlag: FlagSpec = { names: ['ttl'], type: 'int', usage: 'TTL in seconds' }

const NANOSECONDS = 1_000_000_000n

export const mk: Command = {
  name: 'mk',
  usage: 'creates a key; fails if it exists',
  argsUsage: '<key> <value>',
  flags: [
    { names: ['in-order'], type: 'bool', usage: 'create an in-order key in the directory <key>' },
    ttlFlag,
  ],
  async run(invocation) {
    const { flags, globals, io } = invocation
    const client = await openClient(invocation)
    const key = keyOf(invocation)
    const value = await valueOf(invocation)
    const ttl = ttlOf(invocation)
    const response = await keysRequest(invocation, (signal) =>
      flags.bool('in-order')
        ? createInOrder(client, key, value, ttl, signal)
        : writeKey(client, key, value, { ttl, prevExist: false }, signal),
    )
    printResponse(response, globals.text('output'), io)
  },
}

export const set: Command = {
  name: 'set',
  usage: 'writes a key',
  argsUsage: '<key> <value>',
  description: [
    'Without <value> the value is read from standard input.',
    '',
    "Put '--' before a <value> that starts with '-', so that it is not parsed as a flag:",
    '',
    '$ set -- <key> <value>',
  ].join('\n'),
  flags: [
    ttlFlag,
    { names: ['swap-with-value'], type: 'string', usage: 'only if the key has this value' },
    { names: ['swap-with-index'], type: 'int', usage: 'only if the key has this modified index' },
  ],
  async run(invocation) {
    const { globals, io } = invocation
    const client = await openClient(invocation)
    const key = keyOf(invocation)
    const value = await valueOf(invocation)
    const options = {
      ttl: ttlOf(invocation),
      prevValue: expectedValue(invocation, 'swap-with-value'),
      prevIndex: expectedIndex(invocation, 'swap-with-index'),
    }
    const response = await keysRequest(invocation, (signal) => writeKey(client, key, value, options, signal))
    printResponse(response, globals.text('output'), io)
  },
}

export const update: Command = {
  name: 'update',
  usage: 'updates an existing key',
  argsUsage: '<key> <value>',
  flags: [ttlFlag],
  async run(invocation) {
    const client = await openClient(invocation)
    const key = keyOf(invocation)
    const value = await valueOf(invocation)
    const options = { ttl: ttlOf(invocation), prevExist: true }
    const response = await keysRequest(invocation, (signal) => writeKey(client, key, value, options, signal))
    printResponse(response, invocation.globals.text('output'), invocation.io)
  },
}

export const mkdir: Command = {
  name: 'mkdir',
  usage: 'creates a directory that does not exist yet',
  argsUsage: '<key>',
  flags: [ttlFlag],
  run: (invocation) => writeDirectory(invocation, false),
}

export const setdir: Command = {
  name: 'setdir',
  usage: 'creates a directory, or replaces a key with one',
  argsUsage: '<key>',
  flags: [ttlFlag],
  run: (invocation) => writeDirectory(invocation, undefined),
}

export const updatedir: Command = {
  name: 'updatedir',
  usage: 'updates the TTL of a directory',
  argsUsage: '<key> <value>',
  flags: [ttlFlag],
  run: (invocation) => writeDirectory(invocation, true),
}

export const rm: Command = {
  name: 'rm',
  usage: 'deletes a key or a directory',
  argsUsage: '<key>',
  flags: [
    { names: ['dir'], type: 'bool', usage: 'delete a key or an empty directory' },
    recursiveFlag,
    { names: ['with-value'], type: 'string', usage: 'only if the key has this value' },
    { names: ['with-index'], type: 'int', usage: 'only if the key has this modified index' },
  ],
  run: (invocation) =>
    removeKey(invocation, {
      dir: invocation.flags.bool('dir'),
      recursive: invocation.flags.bool('recursive'),
      prevValue: expectedValue(invocation, 'with-value'),
      prevIndex: expectedIndex(invocation, 'with-index'),
    }),
}

export const rmdir: Command = {
  name: 'rmdir',
  usage: 'deletes a key or an empty directory',
  argsUsage: '<key>',
  run: (invocation) => removeKey(invocation, { dir: true, recursive: false }),
}

/** Returns the value argument, or all of standard input. @throws Failure if both are missing */
async function valueOf({ args: [, value], io }: Invocation): Promise<string> {
  const found = value ?? textOf(await io.readAll())
  if (value === undefined && found === '') throw failed(ExitCode.BadArguments, 'value required')
  return found
}

/** @throws Failure for an empty value, which the v2 API cannot compare: the change would be unconditional */
function expectedValue({ flags }: Invocation, name: string): string {
  const value = flags.text(name)
  if (value === '' && flags.isGiven(name))
    throw failed(ExitCode.BadArguments, `--${name} must not be empty; compare the index instead`)
  return value
}

/** @throws Failure for 0, which the v2 API takes for no comparison */
function expectedIndex({ flags }: Invocation, name: string): bigint {
  const index = flags.integer(name)
  if (index === 0n && flags.isGiven(name))
    throw failed(ExitCode.BadArguments, `--${name} must not be 0; omit it for an unconditional change`)
  return index
}

/** `--ttl` in seconds. It overflows as in etcdctl, which converts it to 64-bit nanoseconds. */
function ttlOf({ flags }: Invocation): bigint {
  return BigInt.asIntN(64, flags.integer('ttl') * NANOSECONDS) / NANOSECONDS
}

/** Creates a directory or updates its TTL. @param prevExist whether it must exist; undefined for either */
async function writeDirectory(invocation: Invocation, prevExist: boolean | undefined): Promise<void> {
  const client = await openClient(invocation)
  const key = keyOf(invocation)
  const options = { dir: true, ttl: ttlOf(invocation), ...(prevExist !== undefined && { prevExist }) }
  const response = await keysRequest(invocation, (signal) => writeKey(client, key, '', options, signal))
  const format = invocation.globals.text('output')
  if (format !== 'simple') printResponse(response, format, invocation.io)
}

/** Deletes a key or a directory. For a directory, the simple format prints nothing. @throws Failure */
async function removeKey(invocation: Invocation, options: DeleteOptions): Promise<void> {
  const client = await openClient(invocation)
  const key = keyOf(invocation)
  const response = await keysRequest(invocation, (signal) => deleteKey(client, key, options, signal))
  const format = invocation.globals.text('output')
  if (!response.node.dir || format !== 'simple') printResponse(response, format, invocation.io)
}
