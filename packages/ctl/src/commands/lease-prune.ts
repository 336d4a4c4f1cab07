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

const CONCURRENCY = 200
const PREVIEWED_MAX = 10

export const prune: Command = {
  name: 'prune',
  use: 'prune [options]',
  short: 'Revokes idle leases that have no keys',
  notes: [
    'Without --apply, does a dry run; -w json lists all leases. Each lease is checked just before it is revoked, but a key',
    'that is attached between the two requests is deleted with it. Clients renew a lease every third of its TTL, so an',
    '--idle above that spares the leases in use. A leader change counts as a renewal.',
  ].join('\n'),
  flags: [
    {
      name: 'idle',
      type: 'duration',
      default: '30s',
      usage: 'only leases that were not granted or renewed for this long',
    },
    { name: 'apply', type: 'bool', usage: 'revoke the leases instead of listing them' },
  ],
  run,
}

interface EmptyLease {
  readonly id: string
  readonly ttlSeconds: number
  readonly idleSeconds: number
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  if (args.length > 0) throw badArguments('lease prune command takes no arguments')
  const idleMs = milliseconds(flags.integer('idle'))
  if (idleMs < 0) throw badArguments('--idle must not be negative')
  const applied = flags.bool('apply')
  const session = await openSession(invocation)
  const pruned: EmptyLease[] = []
  let skipped = 0
  const view = checkFormat(session.format, {
    simple: () => (applied ? `${counted(pruned.length, 'lease')} revoked\n` : preview(pruned)),
    json: () => `${JSON.stringify({ applied, leases: pruned, skipped })}\n`,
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
  const visit = async (ID: bigint): Promise<void> => {
    const lease = await emptyLease(client, ID, session.timeoutMs)
    if (lease === undefined) return
    if (lease.idleSeconds * 1000 < idleMs) return void skipped++
    if (applied) await client.lease.revoke({ ID }, session)
    pruned.push(lease)
  }
  const progress =
    io.errIsTerminal && leases.length > CONCURRENCY ? new Progress(io, leases.length, 'err') : undefined
  for (let at = 0; at < leases.length; at += CONCURRENCY) {
    progress?.show(at)
    const results = await Promise.allSettled(leases.slice(at, at + CONCURRENCY).map(({ ID }) => visit(ID)))
    for (const result of results) {
      if (result.status === 'fulfilled' || isGoneOrInUse(result.reason)) continue
      progress?.erase()
      const done = applied
        ? ` (after revoking ${counted(pruned.length, 'lease')}; run it again to continue)`
        : ''
      throw new ExitError(ExitCode.Error, callErrorText(result.reason) + done, { cause: result.reason })
    }
  }
  progress?.erase()
  io.out(view())
  // A client renews at a third of the TTL, so only a lease past half of it is known to be abandoned.
  const early = pruned.filter(({ idleSeconds, ttlSeconds }) => idleSeconds < ttlSeconds / 2)
  if (!applied && early.length > 0) {
    const ttlMax = early.reduce((max, { ttlSeconds }) => Math.max(max, ttlSeconds), 0)
    io.err(
      `Warning: ${early.length} of these may belong to a live session that has not missed a renewal; --idle=${Math.ceil(ttlMax / 2)}s spares them\n`,
    )
  }
  if (skipped > 0)
    io.err(
      `${counted(skipped, 'lease')} without keys skipped: granted or renewed in the last ${idleMs / 1000}s (see --idle)\n`,
    )
}

/** Undefined if the lease has keys or has expired. */
async function emptyLease(client: Client, ID: bigint, timeoutMs: number): Promise<EmptyLease | undefined> {
  const { TTL, grantedTTL, keys } = await client.lease.timeToLive({ ID, keys: true }, { timeoutMs })
  if (TTL < 0n || keys.length > 0) return undefined
  // The remaining TTL is rounded down, and a new leader extends it.
  return {
    id: hexLease(ID),
    ttlSeconds: Number(grantedTTL),
    idleSeconds: Math.max(0, Number(grantedTTL - TTL) - 1),
  }
}

/** Permission is denied for a lease with keys that the user may not read. */
function isGoneOrInUse(error: unknown): boolean {
  return (
    error instanceof ApiError && (error.reason === 'leaseNotFound' || error.reason === 'permissionDenied')
  )
}

function preview(leases: readonly EmptyLease[]): string {
  if (leases.length === 0) return 'No leases to revoke\n'
  return [
    ...leases
      .slice(0, PREVIEWED_MAX)
      .map(
        ({ id, ttlSeconds, idleSeconds }) =>
          `lease ${id} granted with TTL(${ttlSeconds}s), idle(${idleSeconds}s)`,
      ),
    ...(leases.length > PREVIEWED_MAX ? [`and ${leases.length - PREVIEWED_MAX} more`] : []),
    `${counted(leases.length, 'lease')} without keys would be revoked; add --apply to revoke them\n`,
  ].join('\n')
}
