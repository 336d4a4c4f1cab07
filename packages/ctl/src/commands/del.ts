import { etcdserverpb } from '@etcd-ts/api'
import type { FlagSet } from '../cli/flags.ts'
import { clientCommand } from '../connection/client-command.ts'
import { messageViews } from '../output/display.ts'
import { fieldLine, headerFields, keyValueFields } from '../output/fields.ts'
import { pairLines } from '../output/pairs.ts'
import { badArguments } from '../process/exit.ts'
import { checkRangeFlags, keyRange } from './get.ts'

const { DeleteRangeResponse } = etcdserverpb

export const del = clientCommand({
  name: 'del',
  use: 'del [options] <key> [range_end]',
  short: 'Deletes a key or a range of keys',
  flags: [
    { name: 'prefix', type: 'bool', usage: 'all keys that start with <key>' },
    { name: 'prev-kv', type: 'bool', usage: 'also print the deleted keys and values' },
    { name: 'from-key', type: 'bool', usage: '<key> and all keys after it' },
    { name: 'range', type: 'bool', newer: true, usage: 'accepted for compatibility; has no effect' },
  ],
  parse: ({ flags, args }) => deleteRequest(flags, args),
  async call({ client, session }, request) {
    const response = await client.kv.deleteRange(request, session)
    return {
      ...messageViews(DeleteRangeResponse, response),
      simple: () => deleteLines(response, session.hex),
      fields: () => deleteFields(response),
    }
  },
})

export function deleteRequest(flags: FlagSet, args: readonly string[]): etcdserverpb.DeleteRangeRequestInit {
  const [key, end] = args
  if (key === undefined || args.length > 2) {
    throw badArguments('del command needs one argument as key and an optional argument as range_end')
  }
  checkRangeFlags(flags)
  return { ...keyRange(flags, key, end), prevKv: flags.bool('prev-kv') }
}

export function deleteLines(response: etcdserverpb.DeleteRangeResponse, hex: boolean): Uint8Array {
  return Buffer.concat([Buffer.from(`${response.deleted}\n`), pairLines(response.prevKvs, { hex })])
}

export function deleteFields(response: etcdserverpb.DeleteRangeResponse): string {
  const before = response.prevKvs.map((kv) => keyValueFields(kv, 'Prev')).join('')
  return headerFields(response.header) + fieldLine('Deleted', response.deleted) + before
}
