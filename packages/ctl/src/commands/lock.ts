import { Mutex } from '@etcd-ts/client'
import { bytesOf, etcdserverpb, textOf } from '@etcd-ts/api'
import { runProgram } from '../process/run-program.ts'
import type { Command, Invocation } from '../cli/command.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { firstAborted, interruption, unlessInterrupted } from '../process/interruption.ts'
import { type Views, display, messageViews } from '../output/display.ts'
import { pairLines } from '../output/pairs.ts'
import { openSession, type Session } from '../connection/session.ts'
import { rangeFields } from './get.ts'
import { type HeldLock, runGuarded } from './lock-guard.ts'
import { contend, revokeAfter } from './contend.ts'

const { RangeResponse } = etcdserverpb

export const lock: Command = {
  name: 'lock',
  use: 'lock <lockname> [exec-command arg1 arg2 ...]',
  argumentsMax: Infinity,
  short: 'Acquires and holds a distributed lock',
  notes: [
    'Waits for the lock, prints its key and holds the lock until SIGINT or SIGTERM. If a command is given, holds the',
    'lock while the command runs, and exits with its exit code. The command receives the key in ETCD_LOCK_KEY and a',
    'fencing token, a revision that increases with each new holder, in ETCD_LOCK_REV:',
    '',
    '\t$ etcdctl lock <lockname> -- sh -c \'echo "$ETCD_LOCK_KEY $ETCD_LOCK_REV"\'',
    '',
    'If etcdctl cannot reach the cluster for longer than --ttl, the lock is released and others can acquire it.',
    'Before that can happen, the command and its child processes get SIGTERM, when a quarter of the TTL (at most 20s) is',
    'left, and SIGKILL after half of that time. The same follows when the key is deleted or the lease revoked. etcdctl',
    'then exits with 1. If etcdctl itself is paused or killed, only the fencing token protects the next holder.',
    '',
    'SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1 and SIGUSR2 are passed on to the command, unless it has received them too',
    'as part of the process group, as with Ctrl-C. Processes that the command leaves behind after one of the first four',
    'get SIGTERM, and SIGKILL after 30s; the lock is held until then. Under nohup, etcdctl and the command ignore SIGHUP.',
    '',
    'Windows has no signals: there, the command and its child processes are killed when they would get SIGTERM.',
  ].join('\n'),
  flags: [
    {
      name: 'ttl',
      type: 'int',
      default: '10',
      usage: 'TTL of the session lease in seconds; the lock is released when it expires',
    },
    {
      name: 'keep-running',
      type: 'bool',
      newer: true,
      usage: 'as in etcd, let the command run on if the lock is lost, and pass no signals on',
    },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [name, ...program] = args
  if (name === undefined) {
    throw badArguments('lock takes a lock name argument and an optional command to execute')
  }
  const interrupted = interruption()
  await io.queueOutput?.(interrupted)
  const session = await unlessInterrupted(openSession(invocation), interrupted)
  const client = await unlessInterrupted(session.connect(), interrupted)
  const ttlSeconds = flags.integer('ttl')
  const options = { signal: interrupted, ...(ttlSeconds > 0n && { ttlSeconds }) }
  const { holder, mutex } = await contend(client, options, async (holder) => {
    const mutex = new Mutex(holder, bytesOf(name))
    await mutex.lock({ signal: interrupted })
    return { holder, mutex }
  })
  if (program.length > 0) {
    await runHolding({ holder, mutex, interrupted }, program, invocation)
    return
  }
  const response = await client.kv.range({ key: mutex.key })
  if (response.kvs.length === 0) throw new ExitError(ExitCode.Error, 'lock lost on init')
  display(io, session.format, rangeViews(response, session))
  if ((await firstAborted([interrupted, holder.lost])) === holder.lost) {
    throw new ExitError(ExitCode.Error, 'session expired')
  }
  await mutex.unlock().catch((error: unknown) => revokeAfter(error, holder))
}

export function rangeViews(response: etcdserverpb.RangeResponse, { hex, style }: Session): Views {
  return {
    ...messageViews(RangeResponse, response),
    simple: () => pairLines(response.kvs, { hex }),
    fields: () => rangeFields(response, style),
  }
}

/** Runs a program while the lock is held. @throws ExitError with the program's exit code when it fails */
async function runHolding(
  held: HeldLock,
  program: readonly string[],
  { flags, io }: Invocation,
): Promise<void> {
  const { holder, mutex } = held
  const variables = {
    ETCD_LOCK_KEY: textOf(mutex.key),
    ETCD_LOCK_REV: String(mutex.header?.revision ?? 0),
  }
  const failure = flags.bool('keep-running')
    ? await runProgram(program, variables, io)
    : await runGuarded(held, `ETCD_LOCK_KEY=${variables.ETCD_LOCK_KEY}`, (onStarted) =>
        runProgram(program, variables, io, onStarted),
      )
  await mutex
    .unlock()
    .catch((error: unknown) => revokeAfter(error, holder))
    .catch((error: unknown) => {
      if (failure === undefined) throw error // otherwise the command's failure takes precedence
    })
  if (failure !== undefined) throw new ExitError(failure.exitCode, failure.text)
}
