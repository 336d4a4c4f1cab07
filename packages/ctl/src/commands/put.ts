import { bytesOf, etcdserverpb } from '@etcd-ts/api'
import type { Invocation } from '../cli/command.ts'
import { clientCommand } from '../connection/client-command.ts'
import { messageViews } from '../output/display.ts'
import { headerFields, keyValueFields } from '../output/fields.ts'
import { pairLines } from '../output/pairs.ts'
import type { Style } from '../output/style.ts'
import { badArguments } from '../process/exit.ts'
import { parseLeaseId } from './lease-argument.ts'

const { PutResponse } = etcdserverpb

export const put = clientCommand({
  name: 'put',
  use: 'put [options] <key> <value> (<value> can also be given from stdin)',
  argumentsMax: 2,
  short: 'Writes a key',
  long: [
    'Writes <value> to <key>. If <value> is missing, all of standard input becomes the value, including a newline',
    'at its end:',
    '',
    '\t$ etcdctl put <key> < file',
    '',
    'Put -- before a key or value that starts with -, so that it is not parsed as a flag:',
    '',
    '\t$ etcdctl put <key> -- <value>',
    '\t$ etcdctl put -- <key> <value>',
  ].join('\n'),
  flags: [
    { name: 'lease', type: 'string', default: '0', usage: 'ID of the lease to attach, in hexadecimal' },
    { name: 'prev-kv', type: 'bool', usage: 'also print the previous key and value' },
    { name: 'ignore-value', type: 'bool', usage: 'keep the current value of the key' },
    { name: 'ignore-lease', type: 'bool', usage: 'keep the current lease of the key' },
  ],
  parse: ({ flags, args, io }) => putRequest({ flags, args }, () => io.readAll()),
  async call({ client, session }, request) {
    const response = await client.kv.put(request, session)
    return {
      ...messageViews(PutResponse, response),
      simple: () => putLines(response, session.hex),
      fields: () => putFields(response, session.style),
    }
  },
})

/** Builds the request from the flags and arguments of `put`. @throws ExitError */
export async function putRequest(
  { flags, args }: Pick<Invocation, 'flags' | 'args'>,
  readInput: () => Promise<Uint8Array>,
): Promise<etcdserverpb.PutRequestInit> {
  const [key, value] = args
  const missing = 'put command needs 1 argument and input from stdin or 2 arguments'
  if (key === undefined) throw badArguments(missing)
  const ignoreValue = flags.bool('ignore-value')
  if (ignoreValue && value !== undefined) {
    throw badArguments("put command needs only 1 argument when 'ignore-value' is set")
  }
  let bytes: Uint8Array = Buffer.alloc(0)
  if (value !== undefined) {
    bytes = bytesOf(value)
  } else if (!ignoreValue) {
    bytes = await readInput()
    if (bytes.length === 0) throw badArguments(missing)
  }
  return {
    key: bytesOf(key),
    value: bytes,
    lease: parseLeaseId(flags.text('lease'), 'lease ID'),
    prevKv: flags.bool('prev-kv'),
    ignoreValue,
    ignoreLease: flags.bool('ignore-lease'),
  }
}

export function putLines(response: etcdserverpb.PutResponse, hex: boolean): Uint8Array {
  const pairs = response.prevKv ? [response.prevKv] : []
  return Buffer.concat([Buffer.from('OK\n'), pairLines(pairs, { hex })])
}

export function putFields(response: etcdserverpb.PutResponse, style: Style): string {
  return (
    headerFields(response.header, style) +
    (response.prevKv ? keyValueFields(response.prevKv, style, 'Prev') : '')
  )
}
