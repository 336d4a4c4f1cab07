import { type Client, prefixEnd } from '@etcd-ts/client'
import { ApiError, bytesOf, etcdserverpb, type mvccpb } from '@etcd-ts/api'
import { TIMER_MS_MAX } from '@etcd-ts/platform/clock'
import type { Command, Invocation } from '../cli/command.ts'
import type { FlagSet } from '../cli/flags.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { display, messageViews } from '../output/display.ts'
import { fieldLine, headerFields, keyValueFields } from '../output/fields.ts'
import { pairLines } from '../output/pairs.ts'
import type { Style } from '../output/style.ts'
import { type Session, openSession } from '../connection/session.ts'
import { isSerializable } from './consistency.ts'

const { RangeResponse, SortOrder, SortTarget } = etcdserverpb

/** As `rangeEnd`, a single zero byte means no upper bound. */
export const NO_END: Uint8Array = Buffer.of(0)

const TARGETS: Readonly<Record<string, etcdserverpb.SortTarget>> = {
  '': SortTarget.KEY,
  CREATE: SortTarget.CREATE,
  KEY: SortTarget.KEY,
  MODIFY: SortTarget.MOD,
  VALUE: SortTarget.VALUE,
  VERSION: SortTarget.VERSION,
}

const ORDERS: Readonly<Record<string, etcdserverpb.SortOrder>> = {
  '': SortOrder.NONE,
  ASCEND: SortOrder.ASCEND,
  DESCEND: SortOrder.DESCEND,
}

export const get: Command = {
  name: 'get',
  use: 'get [options] <key> [range_end]',
  argumentsMax: 2,
  rangeEndAt: 1,
  short: 'Reads a key or a range of keys',
  flags: [
    {
      name: 'consistency',
      type: 'string',
      default: 'l',
      usage: 'l for a linearizable read, s for a serializable one',
    },
    { name: 'order', type: 'string', usage: 'order of the results: ASCEND or DESCEND' },
    {
      name: 'sort-by',
      type: 'string',
      usage: 'field to sort the results by: KEY, VALUE, VERSION, CREATE or MODIFY',
    },
    { name: 'limit', type: 'int64', usage: 'maximum number of results; 0: no limit' },
    { name: 'prefix', type: 'bool', usage: 'all keys that start with <key>' },
    { name: 'from-key', type: 'bool', usage: '<key> and all keys after it' },
    { name: 'rev', type: 'int64', usage: 'revision to read at; 0: the current revision' },
    { name: 'keys-only', type: 'bool', usage: 'print only the keys' },
    {
      name: 'count-only',
      type: 'bool',
      newer: true,
      usage: 'print only the number of keys; requires --write-out=fields',
    },
    { name: 'print-value-only', type: 'bool', usage: 'print only the values; requires --write-out=simple' },
    { name: 'min-create-rev', type: 'int64', newer: true, usage: 'minimum create revision' },
    { name: 'max-create-rev', type: 'int64', newer: true, usage: 'maximum create revision; 0: no limit' },
    { name: 'min-mod-rev', type: 'int64', newer: true, usage: 'minimum modification revision' },
    { name: 'max-mod-rev', type: 'int64', newer: true, usage: 'maximum modification revision; 0: no limit' },
    {
      name: 'stream',
      type: 'bool',
      newer: true,
      usage: 'stream the results in chunks, so that the range can be of any size',
    },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { flags, args, io } = invocation
  const request = rangeRequest(flags, args)
  const session = await openSession(invocation)
  const client = await session.connect()
  const valuesOnly = flags.bool('print-value-only')
  const simple = (pairs: readonly mvccpb.KeyValue[]): Uint8Array =>
    pairLines(pairs, { hex: session.hex, valuesOnly })
  const chunks = flags.bool('stream') ? streamRange(client, request, session) : undefined
  if (chunks !== undefined && session.format === 'simple' && !flags.bool('count-only')) {
    for await (const { kvs } of chunks) {
      io.out(simple(kvs))
      await io.flush()
    }
    return
  }
  const response = chunks === undefined ? await client.kv.range(request, session) : await mergeChunks(chunks)
  if (flags.bool('count-only') && session.format !== 'fields') {
    throw badArguments('--count-only is only for `--write-out=fields`')
  }
  if (valuesOnly && session.format !== 'simple') {
    throw badArguments('print-value-only is only for `--write-out=simple`')
  }
  display(io, session.format, {
    ...messageViews(RangeResponse, response),
    simple: () => simple(response.kvs),
    fields: () => rangeFields(response, session.style),
  })
}

/** Streams a range in chunks. `--command-timeout` applies to each chunk separately. */
async function* streamRange(
  client: Client,
  request: etcdserverpb.RangeRequestInit,
  { timeoutMs }: Session,
): AsyncGenerator<etcdserverpb.RangeResponse, void, undefined> {
  const timeout = new AbortController()
  const wait = (): NodeJS.Timeout => setTimeout(() => timeout.abort(), Math.min(timeoutMs, TIMER_MS_MAX))
  let timer = wait()
  try {
    for await (const chunk of client.kv.rangeStream(request, { signal: timeout.signal })) {
      clearTimeout(timer)
      yield chunk
      timer = wait()
    }
  } catch (error) {
    throw timeout.signal.aborted ? new ApiError('contextDeadlineExceeded', { cause: error }) : error
  } finally {
    clearTimeout(timer)
  }
}

/** Merges the chunks into one response. The last chunk carries the header, `more` and `count`. */
async function mergeChunks(
  chunks: AsyncIterable<etcdserverpb.RangeResponse>,
): Promise<etcdserverpb.RangeResponse> {
  const pairs: mvccpb.KeyValue[] = []
  let last = RangeResponse.create()
  for await (last of chunks) for (const pair of last.kvs) pairs.push(pair)
  return { ...last, kvs: pairs }
}

export function rangeRequest(flags: FlagSet, args: readonly string[]): etcdserverpb.RangeRequestInit {
  const [key, end] = args
  if (key === undefined) {
    throw badArguments('get command needs one argument as key and an optional argument as range_end')
  }
  checkRangeFlags(flags)
  if (flags.bool('keys-only') && flags.bool('count-only')) {
    throw badArguments('`--keys-only` and `--count-only` cannot be set at the same time, choose one')
  }
  const serializable = isSerializable(flags)
  const range = keyRange(flags, key, end)
  const revision = flags.integer('rev')
  return {
    ...range,
    serializable,
    limit: flags.integer('limit'),
    revision: revision > 0n ? revision : 0n,
    ...sortOf(flags),
    keysOnly: flags.bool('keys-only'),
    countOnly: flags.bool('count-only'),
    ...revisionBounds(flags),
  }
}

function sortOf(flags: FlagSet): Pick<etcdserverpb.RangeRequestInit, 'sortOrder' | 'sortTarget'> {
  const order = ORDERS[flags.text('order').toUpperCase()]
  if (order === undefined) throw new ExitError(ExitCode.BadFeature, `bad sort order ${flags.text('order')}`)
  const target = TARGETS[flags.text('sort-by').toUpperCase()]
  if (target === undefined)
    throw new ExitError(ExitCode.BadFeature, `bad sort target ${flags.text('sort-by')}`)
  // Ascending key order is the default, so the server need not sort.
  const isNatural = target === SortTarget.KEY && order === SortOrder.ASCEND
  return { sortOrder: isNatural ? SortOrder.NONE : order, sortTarget: target }
}

function revisionBounds(flags: FlagSet): etcdserverpb.RangeRequestInit {
  const minCreate = flags.integer('min-create-rev')
  const maxCreate = flags.integer('max-create-rev')
  const minMod = flags.integer('min-mod-rev')
  const maxMod = flags.integer('max-mod-rev')
  if (maxCreate > 0n && minCreate > maxCreate) {
    throw new ExitError(
      ExitCode.BadFeature,
      `getMinCreateRev(=${minCreate}) > getMaxCreateRev(=${maxCreate})`,
    )
  }
  if (maxMod > 0n && minMod > maxMod) {
    throw new ExitError(ExitCode.BadFeature, `getMinModRev(=${minMod}) > getMaxModRev(=${maxMod})`)
  }
  return {
    minCreateRevision: minCreate,
    maxCreateRevision: maxCreate,
    minModRevision: minMod,
    maxModRevision: maxMod,
  }
}

export function checkRangeFlags(flags: FlagSet): void {
  if (flags.bool('prefix') && flags.bool('from-key')) {
    throw badArguments('`--prefix` and `--from-key` cannot be set at the same time, choose one')
  }
}

/** Resolves KEY, RANGE_END, `--prefix` and `--from-key` to a key range. @throws ExitError */
export function keyRange(
  flags: FlagSet,
  key: string,
  end: string | undefined,
): { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array } {
  const prefix = flags.bool('prefix')
  const fromKey = flags.bool('from-key')
  if (end !== undefined && (prefix || fromKey)) {
    throw badArguments('too many arguments, only accept one argument when `--prefix` or `--from-key` is set')
  }
  const bytes = bytesOf(key)
  if (prefix || fromKey) {
    if (bytes.length === 0) return { key: NO_END, rangeEnd: NO_END }
    return { key: bytes, rangeEnd: prefix ? prefixEnd(bytes) : NO_END }
  }
  return end === undefined ? { key: bytes } : { key: bytes, rangeEnd: bytesOf(end) }
}

export function rangeFields(response: etcdserverpb.RangeResponse, style: Style): string {
  const pairs = response.kvs.map((kv) => keyValueFields(kv, style)).join('')
  return (
    headerFields(response.header, style) +
    pairs +
    fieldLine('More', response.more) +
    fieldLine('Count', response.count)
  )
}
