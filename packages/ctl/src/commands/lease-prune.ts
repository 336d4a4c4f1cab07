import { ApiError, milliseconds } from '@etcd-ts/api'
import type { Client } from '@etcd-ts/client'
import type { Command, Invocation } from '../cli/command.ts'
import { callErrorText } from '../connection/call-error.ts'
import { openSession } from '../connection/session.ts'
import { counted } from '../output/counted.ts'
import { checkFormat } from '../output/display.ts'
import { hexLease } from '../output/lease-id.ts'
import { badArguments, ExitCode, ExitError } from '../process/exit.ts'
import { Progress } from './check/progress.ts'
import { isGoneOrInUse, type Revoker, revokerOf } from './lease-revoker.ts'

const CONCURRENCY = 200
const PREVIEWED_MAX = 10

export const prune: Command = {
  name: 'prune',
  use: 'prune [options]',
  short: 'Revokes idle leases that have no keys',
  notes: [
    'Without --apply, does a dry run; -w json lists all leases. The leader checks each lease as it revokes it, so no key is',
    'deleted. A leader of etcd cannot, and needs --force, which is rejected through a proxy. Most clients renew a lease every',
    'third of its TTL, so an --idle below that also revokes leases that are in use. etcd-cpp-apiv3 renews only just before the',
    'TTL ends, so even the default can revoke its leases that have no keys. A leader change counts as a renewal.',
  ].join('\n'),
  flags: [
    {
      name: 'idle',
      type: 'duration',
      default: '30s',
      usage:
        'only leases that were not granted or renewed for this long; if not set, also for half of their TTL',
    },
    { name: 'apply', type: 'bool', usage: 'revoke the leases instead of listing them' },
    {
      name: 'force',
      type: 'bool',
      usage: 'also revoke if the leader cannot check, which deletes a key that is attached at that moment',
    },
  ],
  run,
}

interface EmptyLease {
  readonly ID: bigint
  /** The remaining TTL. */
  readonly TTL: bigint
  readonly ttlSeconds: number
  readonly idleSeconds: number
}

async function run(invocation: Invocation): Promise<void> {
  const { flags, io } = invocation
  const idleMs = milliseconds(flags.integer('idle'))
  if (idleMs < 0) throw badArguments('--idle must not be negative')
  const applied = flags.bool('apply')
  const session = await openSession(invocation)
  const pruned: EmptyLease[] = []
  let skipped = 0
  const view = checkFormat(session.format, {
    simple: () => (applied ? `${counted(pruned.length, 'lease')} revoked\n` : preview(pruned)),
    json: () => `${JSON.stringify({ applied, leases: pruned.map(leaseJson), skipped })}\n`,
  })
  // A warning would report each lease that has expired meanwhile.
  const client = await session.connect(undefined, { warns: false })
  const { leases } = await client.lease.list(session).catch((error: unknown) => {
    if (!(error instanceof ApiError && error.reason === 'permissionDenied')) throw error
    throw new ExitError(
      ExitCode.Error,
      `${error.message}: some leases have keys that this user may not read; use the root role`,
    )
  })
  // Most clients renew at a third of the TTL, so a lease past half of it is probably abandoned.
  const mayBeLive = ({ idleSeconds, ttlSeconds }: EmptyLease): boolean => idleSeconds < ttlSeconds / 2
  const isIdle = (lease: EmptyLease): boolean =>
    lease.idleSeconds * 1000 >= idleMs && (flags.changed('idle') || !mayBeLive(lease))
  let revoke: Revoker | undefined
  const visit = async (batch: typeof leases): Promise<void> => {
    const empty = (
      await Promise.all(batch.map(({ ID }) => emptyLease(client, ID, session.timeoutMs)))
    ).filter((lease) => lease !== undefined)
    const idle = empty.filter(isIdle)
    if (applied && idle.length > 0 && revoke === undefined) {
      revoke = await revokerOf(session, client, { isForced: flags.bool('force') })
      // That may have taken seconds, and a plain revocation relies on a recent check.
      return visit(batch)
    }
    const revoked = idle.length > 0 ? await revoke?.(idle.map(({ ID, TTL }) => ({ ID, TTL }))) : undefined
    pruned.push(...idle.filter(({ ID }) => revoked?.includes(ID) ?? true))
    skipped += empty.length - idle.length
  }
  const progress =
    io.errIsTerminal && leases.length > CONCURRENCY ? new Progress(io, leases.length, 'err') : undefined
  for (let at = 0; at < leases.length; at += CONCURRENCY) {
    progress?.show(at)
    await visit(leases.slice(at, at + CONCURRENCY)).catch((cause: unknown) => {
      progress?.erase()
      const done = revoke
        ? ` (after revoking at least ${counted(pruned.length, 'lease')}; run it again to continue)`
        : ''
      throw new ExitError(ExitCode.Error, callErrorText(cause) + done, { cause })
    })
  }
  progress?.erase()
  io.out(view())
  const early = pruned.filter(mayBeLive)
  if (!applied && early.length > 0) {
    const ttlMax = early.reduce((max, { ttlSeconds }) => Math.max(max, ttlSeconds), 0)
    io.err(
      `Warning: ${early.length} of these may belong to a live session that has not missed a renewal; --idle=${Math.ceil(ttlMax / 2)}s spares them\n`,
    )
  }
  if (skipped > 0)
    io.err(
      `${counted(skipped, 'lease')} without keys skipped: granted or renewed in the last ${idleMs / 1000}s${flags.changed('idle') ? '' : ' or half of their TTL'} (see --idle)\n`,
    )
}

/** Undefined if the lease has keys or has expired. */
async function emptyLease(client: Client, ID: bigint, timeoutMs: number): Promise<EmptyLease | undefined> {
  const response = await client.lease
    .timeToLive({ ID, keys: true }, { timeoutMs })
    .catch((error: unknown) => {
      if (!isGoneOrInUse(error)) throw error
    })
  if (!response || response.TTL < 0n || response.keys.length > 0) return undefined
  const { TTL, grantedTTL } = response
  // The remaining TTL is rounded down, and a new leader extends it.
  return {
    ID,
    TTL,
    ttlSeconds: Number(grantedTTL),
    idleSeconds: Math.max(0, Number(grantedTTL - TTL) - 1),
  }
}

function leaseJson({ ID, ttlSeconds, idleSeconds }: EmptyLease): object {
  return { id: hexLease(ID), ttlSeconds, idleSeconds }
}

function preview(leases: readonly EmptyLease[]): string {
  if (leases.length === 0) return 'No leases to revoke\n'
  return [
    ...leases
      .slice(0, PREVIEWED_MAX)
      .map(
        ({ ID, ttlSeconds, idleSeconds }) =>
          `lease ${hexLease(ID)} granted with TTL(${ttlSeconds}s), idle(${idleSeconds}s)`,
      ),
    ...(leases.length > PREVIEWED_MAX ? [`and ${leases.length - PREVIEWED_MAX} more`] : []),
    `${counted(leases.length, 'lease')} without keys would be revoked; add --apply to revoke them\n`,
  ].join('\n')
}
