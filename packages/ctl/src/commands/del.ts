import { etcdserverpb, quote } from '@etcd-ts/api'
import { systemClock } from '@etcd-ts/platform/clock'
import type { Invocation } from '../cli/command.ts'
import type { FlagSet } from '../cli/flags.ts'
import { withoutRedundant } from '../cli/surplus.ts'
import { clientCommand } from '../connection/client-command.ts'
import { messageViews } from '../output/display.ts'
import { fieldLine, headerFields, keyValueFields } from '../output/fields.ts'
import { pairLines } from '../output/pairs.ts'
import type { Style } from '../output/style.ts'
import { badArguments } from '../process/exit.ts'
import { checkRangeFlags, keyRange } from './get.ts'

const { DeleteRangeResponse } = etcdserverpb
const RANGE_DELAY_MS = 2000

export const del = clientCommand({
  name: 'del',
  use: 'del [options] <key> [range_end]',
  argumentsMax: 'checked',
  rangeEndAt: 1,
  short: 'Deletes a key or a range of keys',
  flags: [
    { name: 'prefix', type: 'bool', usage: 'all keys that start with <key>' },
    { name: 'prev-kv', type: 'bool', usage: 'also print the deleted keys and values' },
    { name: 'from-key', type: 'bool', usage: '<key> and all keys after it' },
    {
      name: 'range',
      type: 'bool',
      newer: true,
      usage: 'delete a range without the warning and the delay of a terminal or --output-version',
    },
  ],
  parse: ({ flags, args }) => deleteRequest(flags, args),
  async call({ client, session, flags, args, io }, request) {
    await warnOfRange({ flags, args, io }, session.style)
    const response = await client.kv.deleteRange(request, session)
    return {
      ...messageViews(DeleteRangeResponse, response),
      simple: () => deleteLines(response, session.hex),
      fields: () => deleteFields(response, session.style),
    }
  },
})

export function deleteRequest(flags: FlagSet, args: readonly string[]): etcdserverpb.DeleteRangeRequestInit {
  const [key, end] = args
  if (key === undefined || withoutRedundant({ flags, args }, 2).length > 2) {
    throw badArguments('del command needs one argument as key and an optional argument as range_end')
  }
  checkRangeFlags(flags)
  return { ...keyRange(flags, key, end), prevKv: flags.bool('prev-kv') }
}

/** Leaves time to interrupt a range deletion, on a terminal and in the style that does so. */
export async function warnOfRange(
  { flags, args: [key = '', end], io }: Pick<Invocation, 'flags' | 'args' | 'io'>,
  style: Style,
): Promise<void> {
  if (!(style.warnsOfRangeDelete || io.errIsTerminal) || end === undefined || flags.bool('range')) return
  io.err(
    `Warning: Keys between ${quote(key)} and ${quote(end)} will be deleted. Please interrupt the command ` +
      'within next 2 seconds to cancel. You can provide `--range` flag to avoid the delay.\n',
  )
  await systemClock.sleep(RANGE_DELAY_MS)
}

export function deleteLines(response: etcdserverpb.DeleteRangeResponse, hex: boolean): Uint8Array {
  return Buffer.concat([Buffer.from(`${response.deleted}\n`), pairLines(response.prevKvs, { hex })])
}

export function deleteFields(response: etcdserverpb.DeleteRangeResponse, style: Style): string {
  const before = response.prevKvs.map((kv) => keyValueFields(kv, style, 'Prev')).join('')
  return headerFields(response.header, style) + fieldLine('Deleted', response.deleted) + before
}
