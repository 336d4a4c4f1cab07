import { setImmediate } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { find, flagsOf } from '../cli/execute.ts'
import { type Command, entriesOf, type Invocation } from '../cli/command.ts'
import { FlagSet } from '../cli/flags.ts'
import { checkArguments } from '../cli/surplus.ts'
import { CommandLines, isComment } from './command-lines.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import type { Io } from '../process/io.ts'
import { display, messageViews } from '../output/display.ts'
import { fieldLine, headerFields } from '../output/fields.ts'
import { pairLines } from '../output/pairs.ts'
import type { Style } from '../output/style.ts'
import { openSession } from '../connection/session.ts'
import { parseCompare, splitWords, withoutComment } from './txn-grammar.ts'
import { del, deleteFields, deleteLines, deleteRequest, warnOfRange } from './del.ts'
import { get, rangeFields, rangeRequest } from './get.ts'
import { put, putFields, putLines, putRequest } from './put.ts'

const { TxnResponse } = etcdserverpb

export const txn: Command = {
  name: 'txn',
  use: 'txn [options]',
  argumentsMax: 'checked',
  short: 'Runs an atomic if/then/else transaction',
  notes: [
    'Reads three sections from standard input, each followed by an empty line: comparisons, the operations to run if',
    'all of them are true, and the operations to run otherwise.',
    '',
    '\tcomparison: TARGET("KEY") OPERATOR "VALUE"',
    '\t            TARGET: value, version, create (revision), mod (revision), lease (its ID, or 0)',
    '\t            OPERATOR: = != < >',
    '\toperation:  put, get or del with their flags and arguments; "double quotes" around spaces and newlines',
    '\tcomment:    starts with #, on its own line, after a comparison, or after both arguments of an operation',
  ].join('\n'),
  flags: [{ name: 'interactive', short: 'i', type: 'bool', usage: 'print a prompt before each section' }],
  run,
}

const operations: Command = {
  name: '',
  use: '',
  short: '',
  commands: entriesOf(put, get, del),
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  if (args.length > 0) throw badArguments('txn command does not accept argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  const prompt = (text: string): void => {
    if (flags.bool('interactive')) io.out(`${text}\n`)
  }
  const lines = new CommandLines(io)
  prompt('compares:')
  const compare = await readSection(lines, (line) => Promise.resolve(parseCompare(line)))
  prompt('success requests (get, put, del):')
  const success = await readSection(lines, (line) => parseOperation(line, io, session.style))
  prompt('failure requests (get, put, del):')
  const failure = await readSection(lines, (line) => parseOperation(line, io, session.style), {
    isLast: true,
  })
  await rejectRest(lines, io)
  // As in etcdctl, this request has no timeout.
  const response = await client.kv.txn({ compare, success, failure })
  const views = messageViews(TxnResponse, response)
  display(io, session.format, {
    ...views,
    json: () => session.style.txnJson(views.json()),
    simple: () => txnLines(response, session.hex),
    fields: () => txnFields(response, session.style),
  })
}

/** Reads one section, up to an empty line. Only the last section may be terminated by EOF instead. */
async function readSection<Item>(
  lines: CommandLines,
  parse: (line: string) => Promise<Item>,
  { isLast = false } = {},
): Promise<Item[]> {
  const items: Item[] = []
  for (;;) {
    const line = await lines.next()
    if (line === undefined && !isLast) throw new ExitError(ExitCode.InvalidInput, 'EOF')
    const text = line?.trim() ?? ''
    if (text === '') return items
    if (!isComment(text)) items.push(await parse(text))
  }
}

/** Rejects lines that have arrived with the transaction. It waits for more only from a regular file, because other input may stay open. */
async function rejectRest(lines: CommandLines, { inIsFile }: Io): Promise<void> {
  for (;;) {
    const line = await (inIsFile ? lines.next() : Promise.race([lines.next(), setImmediate(undefined)]))
    if (line === undefined) return
    if (line.trim() === '' || isComment(line)) continue
    const text = 'more input follows the third section of the transaction; each empty line ends a section'
    throw new ExitError(ExitCode.InvalidInput, text)
  }
}

async function parseOperation(line: string, io: Io, style: Style): Promise<etcdserverpb.RequestOpInit> {
  const words = splitWords(withoutComment(line, hasAllArguments))
  if (words.length < 2) throw new ExitError(ExitCode.InvalidInput, `invalid txn compare request: ${line}`)
  const invalid = new ExitError(ExitCode.InvalidInput, `invalid txn request: ${line}`)
  const found = await find(operations, words).catch(() => {
    throw invalid
  })
  const command = found.path[1]
  if (!command) throw invalid
  const flags = flagsOf(found.path)
  let args: string[]
  try {
    args = flags.parse(found.args)
  } catch {
    const { shortUsage } = await import('../cli/help.ts')
    io.err(shortUsage(command))
    throw invalid
  }
  if (flags.bool('help')) throw invalid
  checkArguments(found.path, { flags, args, io })
  if (command === get) return { request: { case: 'requestRange', value: rangeRequest(flags, args) } }
  if (command === del) {
    const value = deleteRequest(flags, args)
    await warnOfRange({ flags, args, io }, style)
    return { request: { case: 'requestDeleteRange', value } }
  }
  // Standard input holds the rest of the transaction, so `put` cannot read its value from there.
  const value = await putRequest({ flags, args }, () => Promise.resolve(new Uint8Array()))
  return { request: { case: 'requestPut', value } }
}

/** Each operation takes two arguments. Before that, a word with `#` is a key, a value or a range end. */
function hasAllArguments(words: readonly string[]): boolean {
  const flags = new FlagSet()
  flags.add([put, get, del].flatMap((command) => command.flags ?? []))
  try {
    return flags.parse(words.slice(1)).length >= 2
  } catch {
    // The word is the value of a flag, or parsing the whole line reports the error.
    return false
  }
}

function txnLines(txnResponse: etcdserverpb.TxnResponse, hex: boolean): Uint8Array {
  const parts: Uint8Array[] = [Buffer.from(txnResponse.succeeded ? 'SUCCESS\n' : 'FAILURE\n')]
  for (const { response } of txnResponse.responses) {
    parts.push(Buffer.from('\n'))
    if (response?.case === 'responseRange') parts.push(pairLines(response.value.kvs, { hex }))
    else if (response?.case === 'responsePut') parts.push(putLines(response.value, hex))
    else if (response?.case === 'responseDeleteRange') parts.push(deleteLines(response.value, hex))
    else if (response?.case === 'responseTxn') parts.push(txnLines(response.value, hex))
  }
  return Buffer.concat(parts)
}

function txnFields(txnResponse: etcdserverpb.TxnResponse, style: Style): string {
  const operations = txnResponse.responses.map(({ response }) => {
    if (response?.case === 'responseRange') return rangeFields(response.value, style)
    if (response?.case === 'responsePut') return putFields(response.value, style)
    if (response?.case === 'responseDeleteRange') return deleteFields(response.value, style)
    return response?.case === 'responseTxn' ? txnFields(response.value, style) : ''
  })
  return (
    headerFields(txnResponse.header, style) +
    fieldLine('Succeeded', txnResponse.succeeded) +
    operations.join('')
  )
}
