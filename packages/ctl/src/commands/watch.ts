import { ApiError, etcdserverpb, quote } from '@etcd-ts/api'
import { CompactedError, type Client, type Watcher } from '@etcd-ts/client'
import { messageOf } from '@etcd-ts/platform/error-texts'
import type { Command, Invocation } from '../cli/command.ts'
import { CommandLines } from './command-lines.ts'
import { FlagSet } from '../cli/flags.ts'
import { withoutRedundant } from '../cli/surplus.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { type Io, type StandardOutput, statusOutput } from '../process/io.ts'
import { display } from '../output/display.ts'
import { eventFields, eventLines, eventsJson, typeName } from '../output/events.ts'
import { headerFields } from '../output/fields.ts'
import { messageJson, textJson } from '../output/json.ts'
import { openSession, type Session } from '../connection/session.ts'
import { splitWords } from './txn-grammar.ts'
import {
  WATCH_KEY,
  WATCH_RANGE_END,
  rangeOfEnvironment,
  watchRequest,
  watchWords,
  type WatchWords,
} from './watch-lines.ts'

const { ResponseHeader, WatchResponse } = etcdserverpb

/** As in etcdctl, a watch is canceled when the cluster loses its leader. */
const WATCH_OPTIONS = { requireLeader: true, endWithoutLeader: true }

/** Interactive commands do not support `--help`. */
const HELP_FLAG_ERROR = /^unknown (flag: --help$|shorthand flag: 'h')/

export const watch: Command = {
  name: 'watch',
  use: 'watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]',
  argumentsMax: 'checked',
  short: 'Watches a key or a range of keys and prints the events',
  notes: [
    'Runs until interrupted. A command after -- is executed once per event, with the event in the environment',
    'variables ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE:',
    '',
    '\t$ etcdctl watch foo -- sh -c \'echo "$ETCD_WATCH_KEY changed"\'',
    '',
    'ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END can replace the arguments.',
    '',
    'With -i, each line of standard input is a command, whose flags override those of the command line:',
    '',
    '\twatch [options] <key or prefix> [range_end] [-- exec-command arg1 ...]',
    '\tprogress\t(prints the revision up to which all events have been received)',
  ].join('\n'),
  flags: [
    { name: 'interactive', short: 'i', type: 'bool', usage: 'read watch commands from standard input' },
    { name: 'prefix', type: 'bool', usage: 'all keys that start with <key>' },
    { name: 'rev', type: 'int64', usage: 'revision to start watching at; 0: only new events' },
    { name: 'prev-kv', type: 'bool', usage: 'also print the previous key-value pair of each event' },
    {
      name: 'progress-notify',
      type: 'bool',
      newer: true,
      usage: 'periodically print the revision up to which all events have been received',
    },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const inherited = rangeOfEnvironment(io.env)
  const interactive = flags.bool('interactive')
  if (interactive && withoutRedundant(invocation, 0).length > 0)
    throw badArguments('watch -i accepts no arguments; it reads them from standard input')
  const words = interactive ? undefined : watchWords(flags, args, inherited, { interactive })
  const session = await openSession(invocation, { known: [WATCH_KEY, WATCH_RANGE_END] })
  const client = await session.connect()
  if (words === undefined) {
    await watchLines(client, session, invocation, inherited)
  } else {
    const watcher = client.watch(watchRequest(flags, words.range), WATCH_OPTIONS)
    const cause = await follow(watcher, words, session, io)
    throw new ExitError(ExitCode.Interrupted, 'watch is canceled by the server', { cause })
  }
}

/** Runs interactive commands until EOF, or until printing a watcher's events fails. */
async function watchLines(
  client: Client,
  session: Session,
  invocation: Invocation,
  inherited: readonly string[],
): Promise<void> {
  const { io } = invocation
  const watchers: Watcher[] = []
  let fail: (error: unknown) => void = () => undefined
  const failed = new Promise<never>((_, reject) => {
    fail = reject
  })
  const reading = (async () => {
    const lines = new CommandLines(io)
    for (let line = await lines.next(); line !== undefined; line = await lines.next()) {
      const typed = readLine(line, inherited, invocation)
      if (typed === 'progress') client.requestProgress(WATCH_OPTIONS)
      if (typeof typed !== 'object') continue
      const watcher = client.watch(typed.request, WATCH_OPTIONS)
      watchers.push(watcher)
      follow(watcher, typed.words, session, io).catch(fail)
      await watcher.created
    }
  })()
  try {
    await Promise.race([reading, failed])
  } finally {
    for (const watcher of watchers) watcher.cancel()
  }
  throw new ExitError(ExitCode.InvalidInput, session.style.watchInputEnded)
}

interface TypedWatch {
  readonly words: WatchWords
  readonly request: ReturnType<typeof watchRequest>
}

/** Prints an error and returns undefined if the command is invalid. @throws ExitError for bad flags */
function readLine(
  line: string,
  inherited: readonly string[],
  { flags: defaults, io }: Invocation,
): TypedWatch | 'progress' | undefined {
  const invalid = (text: string): undefined => io.err(`Invalid command ${text}\n`) as undefined
  const [command, ...rest] = splitWords(line)
  if (command === undefined) {
    io.err(`Invalid command: ${line} (watch and progress supported)\n`)
    return undefined
  }
  if (command === 'progress') return 'progress'
  if (command !== 'watch') return invalid(`${line} (only support watch)`)
  if (rest.length === 0 && inherited.length === 0) {
    return invalid(`${line} (command type or key is not provided)`)
  }
  const flags = new FlagSet()
  flags.add((watch.flags ?? []).map((spec) => ({ ...spec, default: defaults.shown(spec) })))
  const words = watchWords(flags, parseLine(flags, rest), inherited, { interactive: true })
  try {
    return { words, request: watchRequest(flags, words.range) }
  } catch (error) {
    return invalid(`${line} (${messageOf(error)})`)
  }
}

function parseLine(flags: FlagSet, words: readonly string[]): string[] {
  try {
    return flags.parse(words)
  } catch (error) {
    const text = messageOf(error)
    throw badArguments(HELP_FLAG_ERROR.test(text) ? 'pflag: help requested' : text)
  }
}

/** Prints each event and runs the command for it. @returns the error that canceled the watch @throws ExitError */
async function follow(watcher: Watcher, { program }: WatchWords, session: Session, io: Io): Promise<unknown> {
  const output = program.length > 0 ? statusOutput(io) : io
  try {
    for await (const response of watcher) {
      if (response.events.length === 0) output.out(`progress notify: ${response.header?.revision ?? 0}\n`)
      show(response, session, output)
      if (program.length > 0) await runOnEach(response, program, io)
      // Apply backpressure if stdout is read slowly.
      await io.flush()
    }
    return undefined
  } catch (error) {
    if (error instanceof ExitError) throw error
    io.err(`watch was canceled (${endText(error)})\n`)
    showEnd(error, session, output)
    return error
  }
}

function show(
  response: etcdserverpb.WatchResponse,
  { format, hex, style }: Session,
  io: StandardOutput,
): void {
  const { header, events } = response
  display(io, format, {
    simple: () => Buffer.concat(events.map((event) => eventLines(event, hex))),
    json: () => `${watchJson(response, eventsJson(events))}\n`,
    protobuf: () => WatchResponse.encode({ ...response, watchId: 0n }),
    fields: () => headerFields(header, style) + events.map((event) => eventFields(event, style)).join(''),
  })
}

/** The server's reason for canceling a watch, which may be a complete gRPC status string. */
function endText(error: unknown): string {
  return messageOf(error instanceof ApiError && error.cause !== undefined ? error.cause : error)
}

/** Prints the cancellation as a watch response, as etcdctl does. */
function showEnd(error: unknown, session: Session, io: StandardOutput): void {
  const { compactRevision, header } = error instanceof CompactedError ? error : {}
  const end = WatchResponse.create({ header, compactRevision, canceled: true })
  display(io, session.format, {
    simple: () => '',
    json: () =>
      `${watchJson(end, compactRevision === undefined ? 'null' : session.style.compactedEventsJson)}\n`,
    protobuf: () => WatchResponse.encode({ ...end, header: header ?? {} }),
    fields: () => headerFields(header, session.style),
  })
}

/** @param events already encoded as JSON */
function watchJson(response: etcdserverpb.WatchResponse, events: string): string {
  const { header, compactRevision, canceled, created, cancelReason } = response
  const shownHeader = messageJson(ResponseHeader, header ?? {})
  return (
    `{"Header":${shownHeader},"Events":${events},` +
    `"CompactRevision":${compactRevision},"Canceled":${canceled},"Created":${created},` +
    `"CancelReason":${textJson(cancelReason)}}`
  )
}

async function runOnEach(
  { header, events }: etcdserverpb.WatchResponse,
  program: readonly string[],
  io: Io,
): Promise<void> {
  const { runProgram } = await import('../process/run-program.ts')
  // The command's output must appear after the events.
  await io.flush()
  for (const { type, kv } of events) {
    const variables = {
      ETCD_WATCH_REVISION: String(header?.revision ?? 0),
      ETCD_WATCH_EVENT_TYPE: quote(typeName(type)),
      ETCD_WATCH_KEY: quote(kv?.key ?? new Uint8Array()),
      ETCD_WATCH_VALUE: quote(kv?.value ?? new Uint8Array()),
    }
    const failure = await runProgram(program, variables, io)
    if (failure === undefined) continue
    io.err(`command [${program.map(quote).join(' ')}] error (${failure.text})\n`)
    throw new ExitError(ExitCode.Error, '')
  }
}
