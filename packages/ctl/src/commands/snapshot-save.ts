import { createWriteStream, openSync, statSync } from 'node:fs'
import { Socket } from 'node:net'
import type { Writable } from 'node:stream'
import { ApiError, milliseconds } from '@etcd-ts/api'
import { type Client, statusText } from '@etcd-ts/client'
import { withCheckedDigest, writeFileFrom } from '@etcd-ts/data-dir/saving'
import {
  messageOf,
  collectShortLivedBuffers,
  setV8Flags,
  releaseMemoryPeriodically,
  renameDurably,
  sharedOutputStream,
  shortLivedChunks,
  systemDisk,
  temporaryFile,
} from '@etcd-ts/platform'
import type { Command, Invocation } from '../cli/command.ts'
import { callErrorText } from '../connection/call-error.ts'
import { logLine } from '../connection/environment.ts'
import { type Session, openSession } from '../connection/session.ts'
import { humanSize } from '../output/size.ts'
import { styleOf } from '../output/style.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { fileErrorText } from '../process/file-error.ts'
import { interruption, unlessInterrupted } from '../process/interruption.ts'
import type { Io } from '../process/io.ts'

const REPORT_EVERY_MS = 1000
const EVERY_MS_MIN = 1000

export const save: Command = {
  name: 'save',
  use: 'save <filename>',
  argumentsMax: 'checked',
  short: 'Saves a snapshot of a member to a file, or runs a continuous backup',
  notes:
    'Downloads to a temporary file and renames it once its checksum has been verified. From cluster version 3.6\n' +
    'on, also prints the storage version of the snapshot. A FIFO or a device is written directly, as with --stdout.\n\n' +
    'With --every, runs a continuous backup into the directory <filename> until interrupted: periodic snapshots plus\n' +
    'every change in between. `snapshot restore` can then restore any revision or point in time.',
  flags: [
    {
      name: 'stdout',
      type: 'bool',
      newer: true,
      usage: 'write the snapshot to standard output instead of a file',
    },
    {
      name: 'every',
      type: 'duration',
      newer: true,
      usage: 'run a continuous backup, taking a full snapshot at this interval',
    },
    {
      name: 'keep',
      type: 'duration',
      default: '168h',
      newer: true,
      usage: 'with --every: retention period for point-in-time recovery; 0: forever',
    },
    {
      name: 'metrics-file',
      type: 'string',
      newer: true,
      usage:
        "with --every: write metrics to this file for the node exporter's textfile collector, such as etcd.prom",
    },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  if (flags.bool('stdout') && (args.length > 0 || flags.changed('every')))
    throw badArguments('--stdout takes neither a file name nor --every')
  const path = flags.bool('stdout') ? '/dev/stdout' : args[0]
  if (!path || args.length > 1) throw badArguments(styleOf(flags, io).snapshotSaveUsage)
  if (flags.changed('every')) return keep(invocation, path)
  for (const name of ['keep', 'metrics-file']) {
    if (flags.changed(name)) throw badArguments(`--${name} needs --every`)
  }
  if (/^\/(dev\/stdout|(dev|proc\/self)\/fd\/1)$/.test(path)) {
    if (process.stdout.isTTY) throw badArguments('a snapshot is binary: redirect it to a pipe or a file')
    return stream(invocation, path, () => sharedOutputStream(1))
  }
  if (systemDisk.stat(path)?.kind === 'directory') {
    const text = `${path} is a directory: specify a file, or add --every=1h for a continuous backup`
    throw new ExitError(ExitCode.Interrupted, text)
  }
  if (systemDisk.exists(path) && !statSync(path).isFile())
    return stream(invocation, path, () => openDevice(path))
  const session = await openSession(invocation)
  const limit = limitOf(invocation, session)
  const signal = AbortSignal.any([interruption(), ...(limit ? [limit] : [])])
  let versionLine = ''
  const onVersion = (version: string): void => {
    versionLine = `Server version ${version}\n`
  }
  try {
    using draft = temporaryFile(path)
    await writeFileFrom(systemDisk, draft.path, databaseOf(session, io, { signal, onVersion }))
    await renameDurably(systemDisk, draft.path, path)
  } catch (error) {
    const showsCode =
      session.style.showsSnapshotErrorCode &&
      error instanceof ApiError &&
      error.message.startsWith('etcdserver:')
    const text = showsCode ? statusText(error.code, error.message) : failureText(error, path, limit)
    throw new ExitError(ExitCode.Interrupted, text, { cause: error })
  }
  io.out(`Snapshot saved at ${path}\n${versionLine}`)
}

/** Writes the snapshot at the pace of its reader, and nothing else to standard output. */
async function stream(invocation: Invocation, path: string, open: () => Writable): Promise<void> {
  const { io } = invocation
  const session = await openSession(invocation, { readPassword: (prompt) => io.readSecret(prompt, 'err') })
  const limit = limitOf(invocation, session)
  try {
    // Opened before connecting, so that the reader of a FIFO sees its end if the member is down.
    const output = open().on('error', () => undefined) // the callback of the write gets the error too
    const copy = async (): Promise<void> => {
      for await (const chunk of databaseOf(session, io, limit ? { signal: limit } : {}))
        await new Promise<void>((resolve, reject) =>
          output.write(chunk, (error) => (error ? reject(error) : resolve())),
        )
    }
    await (limit ? unlessInterrupted(copy(), limit) : copy())
  } catch (error) {
    const text = `the snapshot is incomplete: ${failureText(error, path, limit)}`
    throw new ExitError(ExitCode.Interrupted, text, { cause: error })
  }
}

function openDevice(path: string): Writable {
  const fd = openSync(path, 'w')
  // A file stream would block a thread on a full FIFO, and the process could not exit.
  return statSync(path).isFIFO() ? new Socket({ fd, readable: false }) : createWriteStream(path, { fd })
}

/** A transfer can take long, so `--command-timeout` applies only if it is set explicitly. */
function limitOf({ flags }: Invocation, session: Session): AbortSignal | undefined {
  return flags.changed('command-timeout') ? AbortSignal.timeout(session.timeoutMs) : undefined
}

/** Runs a continuous backup into a directory until SIGINT or SIGTERM. */
async function keep(invocation: Invocation, dir: string): Promise<void> {
  const { flags, io } = invocation
  const everyMs = milliseconds(flags.integer('every'))
  const keepMs = milliseconds(flags.integer('keep'))
  if (everyMs < EVERY_MS_MIN) throw badArguments('--every must be 1s or more')
  if (keepMs < 0) throw badArguments('--keep must not be negative')
  if (systemDisk.stat(dir)?.kind === 'file') {
    throw new ExitError(ExitCode.Interrupted, `${dir} is a file: --every needs a directory`)
  }
  const { keepBackups } = await import('../backups/keep-backups.ts')
  const session = await openSession(invocation)
  // Some requests are expected to fail, such as the reads that probe for the compaction revision. The backup logs
  // real failures itself.
  const client = await session.connect(session.endpoints, { warns: false })
  collectShortLivedBuffers()
  setV8Flags('backup')
  // Each snapshot is a burst of buffers, whose pages the allocator would keep.
  releaseMemoryPeriodically().catch((error: unknown) =>
    logLine(io, 'warn', 'failed to release unused memory', { error: messageOf(error) }),
  )
  const signal = interruption()
  await io.queueOutput?.(signal)
  try {
    await keepBackups({
      client,
      timeoutMs: session.timeoutMs,
      dir,
      everyMs,
      keepMs: keepMs === 0 ? Infinity : keepMs,
      metricsFile: flags.text('metrics-file'),
      io,
      signal,
    })
  } catch (error) {
    const text = error instanceof Error && 'syscall' in error ? fileErrorText(error) : callErrorText(error)
    throw new ExitError(ExitCode.Interrupted, text, { cause: error })
  }
}

function failureText(error: unknown, path: string, limit: AbortSignal | undefined): string {
  if (limit?.aborted === true) return callErrorText(new ApiError('contextDeadlineExceeded'))
  const text = error instanceof Error && 'syscall' in error ? fileErrorText(error) : callErrorText(error)
  // etcdctl's text, which scripts match, has no random part in the name.
  return text.startsWith('open ')
    ? `could not open ${path}.part (${text.replace(/\.etcd-ts-\w+(?=\.part)/, '')})`
    : text
}

/** Also detects an unreachable member, for which the snapshot stream would wait forever. */
async function databaseSize(client: Client, endpoint: string, session: Session): Promise<number> {
  try {
    return (await client.maintenance.status(endpoint, session)).dbSize
  } catch (error) {
    // The snapshot request will fail for an unauthenticated client too, and that is the error that etcdctl reports.
    if (error instanceof ApiError && error.reason === 'userEmpty') return 0
    throw error
  }
}

/** Streams the database of the single endpoint, followed by its checksum, and logs the progress. */
async function* databaseOf(
  session: Session,
  io: Io,
  options: Parameters<Client['maintenance']['snapshot']>[1],
): AsyncGenerator<Uint8Array> {
  const [endpoint = ''] = session.endpoints
  if (session.endpoints.length !== 1) {
    const all = session.endpoints.join(' ')
    throw new Error(`snapshot must be requested to one selected node, not multiple [${all}]`)
  }
  const client = await session.connect()
  const dbSize = await databaseSize(client, endpoint, session)
  let sizeBytes = 0
  let reportedMs = performance.now()
  const report = (message: string): void => {
    logLine(io, 'info', message, { endpoint, size: humanSize(sizeBytes), 'db-size': humanSize(dbSize) })
  }
  collectShortLivedBuffers()
  setV8Flags('download')
  const chunks = shortLivedChunks(client.maintenance.snapshot(endpoint, options))
  for await (const blob of withCheckedDigest(chunks)) {
    yield blob
    sizeBytes += blob.length
    if (performance.now() - reportedMs < REPORT_EVERY_MS) continue
    reportedMs = performance.now()
    report('fetching snapshot')
  }
  report('fetched snapshot')
}
