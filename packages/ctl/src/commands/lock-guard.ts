/** Keeps the command of `lock` from running without the lock. */
import { setTimeout as sleep } from 'node:timers/promises'
import { mvccpb } from '@etcd-ts/api'
import { type KeptLease, LeaseExpiredError, type Mutex, type Session } from '@etcd-ts/client'
import { exitSignals } from '@etcd-ts/platform/hangup'
import { callErrorText } from '../connection/call-error.ts'
import { ExitCode, ExitError } from '../process/exit.ts'
import { firstAborted } from '../process/interruption.ts'
import { killWindowsTree, ownGroup, ProcessTree, sendSignal } from '../process/process-tree.ts'
import type { ProgramFailure } from '../process/run-program.ts'
import { SignalWitness } from '../process/signal-witness.ts'

/** The command gets SIGTERM this long before the lease can expire, and SIGKILL half as long before. */
const MARGIN = { ttlShare: 1 / 4, msMax: 20_000 }
/** The time from SIGTERM to SIGKILL for the processes that a signalled command leaves behind, while the lock is held. */
const CLEAN_UP_MS = 30_000
const RETRY_MS = 1000
const TERMINATING: readonly NodeJS.Signals[] = [...exitSignals(), 'SIGQUIT']
const FORWARDED: readonly NodeJS.Signals[] = [...TERMINATING, 'SIGUSR1', 'SIGUSR2']
const IS_WINDOWS = process.platform === 'win32'
const NOT_RENEWED = 'its lease could not be renewed in time'

export interface HeldLock {
  readonly holder: Session
  readonly mutex: Mutex
  readonly interrupted: AbortSignal
}

/**
 * Runs a program and passes signals on to it.
 *
 * @param variable as for `ProcessTree`
 * @throws ExitError if the lock is lost, once the program has been terminated
 */
export async function runGuarded(
  { holder, mutex, interrupted }: HeldLock,
  variable: string,
  run: (onStarted: (pid: number) => void) => Promise<ProgramFailure | undefined>,
): Promise<ProgramFailure | undefined> {
  // The only signals of Windows are the events of a console, which reach the command too.
  const witness = IS_WINDOWS ? undefined : new SignalWitness(FORWARDED)
  await witness?.ready
  const { lease, marginMs } = await renewWithMargin(holder, interrupted).catch((error: unknown) => {
    witness?.close()
    throw error
  })
  const over = new AbortController()
  let child: { readonly pid: number; readonly tree: ProcessTree } | undefined
  let isSignalled = false
  let isGroupTerminated = false
  let hasExited = false
  const passOn = async (signal: NodeJS.Signals, pid: number, shared: Promise<boolean>): Promise<void> => {
    const isShared = await shared
    pending.delete(signal)
    isGroupTerminated ||= isShared && signal === 'SIGTERM'
    // Many programs skip their clean-up at a second signal.
    if (hasExited || (isShared && ownGroup().includes(pid))) return
    child?.tree.scan() // it may have started more processes meanwhile
    sendSignal(pid, signal)
  }
  const pending = new Map<NodeJS.Signals, Promise<void>>()
  const forward = (signal: NodeJS.Signals): void => {
    if (witness === undefined || child === undefined || pending.has(signal)) return
    isSignalled ||= TERMINATING.includes(signal)
    child.tree.scan() // while its children still have their parent
    pending.set(signal, passOn(signal, child.pid, witness.hasReceived(signal)))
  }
  const terminate = async (): Promise<number[]> => {
    if (child === undefined) return []
    if (IS_WINDOWS) return hasExited ? [] : killWindowsTree(child.pid)
    return child.tree.terminate(marginMs / 2)
  }
  for (const signal of FORWARDED) process.on(signal, forward)
  try {
    const exited = run((pid) => (child = { pid, tree: new ProcessTree(pid, variable) }))
    const loss = await Promise.race([
      exited.then(async () => {
        hasExited = true
        await Promise.all(pending.values())
        // A shell that dies of a signal leaves its children running.
        if (isSignalled && !over.signal.aborted) await child?.tree.terminate(CLEAN_UP_MS, isGroupTerminated)
        // After a pause of this process, the exit may be noticed before the expiry.
        return lease.live ? undefined : NOT_RENEWED
      }),
      firstAborted([lease.lost]).then(({ reason }) =>
        reason instanceof LeaseExpiredError ? NOT_RENEWED : callErrorText(reason),
      ),
      deletionOf(holder, mutex, over.signal).then(() => 'its key was deleted, or its lease revoked'),
    ])
    if (loss === undefined) return await exited
    over.abort()
    const survivors = await terminate()
    const outcome =
      survivors.length === 0
        ? 'the command was terminated'
        : `no permission to kill PID ${survivors.join(', ')}, which is still running`
    throw new ExitError(ExitCode.Error, `lock lost (${loss}); ${outcome}`)
  } finally {
    for (const signal of FORWARDED) process.off(signal, forward)
    witness?.close()
    over.abort()
    lease.stop()
  }
}

/** The session reports its loss only when the lease may have expired, which is too late to end a command. */
async function renewWithMargin(
  holder: Session,
  interrupted: AbortSignal,
): Promise<{ lease: KeptLease; marginMs: number }> {
  const { client, leaseId } = holder
  for (;;) {
    const askedMs = client.clock.monotonicMs()
    const { TTL } = await holder.run((signal) => client.lease.keepAliveOnce(leaseId, { signal }), interrupted)
    const marginMs = Math.min(Number(TTL) * 1000 * MARGIN.ttlShare, MARGIN.msMax)
    const lease = client.lease.keepAlive(leaseId, { granted: { ttlSeconds: TTL, askedMs }, marginMs })
    if (lease.live) return { lease, marginMs }
    lease.stop()
  }
}

/** Resolves when the lock's key has been deleted. @throws once `signal` aborts */
async function deletionOf({ client }: Session, { key, header }: Mutex, signal: AbortSignal): Promise<void> {
  for (let revision = header?.revision; ; revision = undefined) {
    try {
      if (revision === undefined) {
        const current = await client.kv.range({ key, countOnly: true }, { signal })
        if (current.count === 0) return
        revision = current.header!.revision
      }
      const request = { key, startRevision: BigInt(revision + 1), progressNotify: true }
      for await (const { events } of client.watch(request, { signal, requireLeader: true, noGap: true }))
        if (events.some(({ type }) => type === mvccpb.EventType.DELETE)) return
    } catch {
      // After a compaction or an election, the key itself tells. The lease covers a longer outage.
    }
    await sleep(RETRY_MS, undefined, { signal })
  }
}
