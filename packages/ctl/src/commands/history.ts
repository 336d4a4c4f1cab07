import { etcdserverpb, type mvccpb, quote } from '@etcd-ts/api'
import { type Client, historyOf, type KeyRange } from '@etcd-ts/client'
import type { Command, Invocation } from '../cli/command.ts'
import { openSession, type Session } from '../connection/session.ts'
import { display } from '../output/display.ts'
import { eventFields, eventsJson, typeName } from '../output/events.ts'
import { keyText, valueText } from '../output/safe-text.ts'
import { table } from '../output/table.ts'
import { defaultStyle } from '../output/style.ts'
import { badArguments } from '../process/exit.ts'
import { checkRangeFlags, keyRange } from './get.ts'

export const history: Command = {
  name: 'history',
  use: 'history [options] <key> [range_end]',
  argumentsMax: 'checked',
  rangeEndAt: 1,
  short: 'Shows the change history of a key or a range of keys',
  notes:
    'Prints each change with its revision, including the changes of deleted keys. For compacted revisions, only the\n' +
    'value that each key had at the last compaction remains. Keys and values that are binary or have control characters\n' +
    'are quoted with escapes; --hex and -w json give the exact bytes.',
  flags: [
    { name: 'prefix', type: 'bool', usage: 'all keys that start with <key>' },
    { name: 'from-key', type: 'bool', usage: '<key> and all keys after it' },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [key, end] = args
  if (key === undefined || args.length > 2) {
    throw badArguments('history command needs one argument as key and an optional argument as range_end')
  }
  checkRangeFlags(flags)
  const range = keyRange(flags, key, end)
  const session = await openSession(invocation)
  const client = await session.connect()
  await checkReachable(client, range, session)
  const events: mvccpb.Event[] = []
  for await (const event of historyOf(client, range)) events.push(event)
  display(io, session.format, {
    simple: () => Buffer.concat(events.flatMap((event) => simpleLines(event, session.hex))),
    table: () => table(['revision', 'change', 'key', 'value', 'version', 'lease'], events.map(cellsOf)),
    json: () => `{"events":${eventsJson(events)}}\n`,
    protobuf: () => etcdserverpb.WatchResponse.encode({ events }),
    fields: () => events.map((event) => eventFields(event, defaultStyle)).join(''),
  })
}

/** Reading the history can take long and has no timeout, so it would wait forever for an unreachable cluster. */
export async function checkReachable(client: Client, { key }: KeyRange, session: Session): Promise<void> {
  await client.kv.range({ key, countOnly: true }, session)
}

function simpleLines({ type, kv }: mvccpb.Event, hex: boolean): Uint8Array[] {
  if (kv === undefined) return []
  return [
    Buffer.from(
      `${kv.modRevision} ${typeName(type)}\n${keyText(kv.key, hex)}\n${valueText(kv.value, hex)}\n`,
    ),
  ]
}

function cellsOf({ type, kv }: mvccpb.Event): string[] {
  if (kv === undefined) return []
  const { modRevision, key, value, version, lease } = kv
  return [String(modRevision), typeName(type), quote(key), quote(value), String(version), lease.toString(16)]
}
