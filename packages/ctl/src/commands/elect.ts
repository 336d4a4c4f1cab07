import { Election, observeLeaders, type Client } from '@etcd-ts/client'
import { ApiError, bytesOf } from '@etcd-ts/api'
import type { Command, Invocation } from '../cli/command.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { firstAborted, interruption, unlessInterrupted } from '../process/interruption.ts'
import type { Io } from '../process/io.ts'
import { display } from '../output/display.ts'
import { openSession, type Session } from '../connection/session.ts'
import { contend, revokeAfter } from './contend.ts'
import { rangeViews } from './lock.ts'

export const elect: Command = {
  name: 'elect',
  use: 'elect <election-name> [proposal]',
  argumentsMax: 'checked',
  short: 'Campaigns in a leader election, or observes one',
  notes: [
    'With a proposal, campaigns until elected, prints the leader key and the proposal, and resigns on SIGINT or',
    'SIGTERM. With -l, prints each leader and its proposals instead.',
  ].join('\n'),
  flags: [{ name: 'listen', short: 'l', type: 'bool', usage: 'observe the election without campaigning' }],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [name, proposal] = args
  if (name === undefined || args.length > 2) {
    throw badArguments('elect takes one election name argument and an optional proposal argument')
  }
  const isListening = flags.bool('listen')
  if (proposal === undefined && !isListening) throw badArguments('no proposal argument but -l not set')
  if (proposal !== undefined && isListening) throw badArguments('proposal given but -l is set')
  const interrupted = interruption()
  if (!isListening) await io.queueOutput?.(interrupted)
  const session = await unlessInterrupted(openSession(invocation), interrupted)
  const client = await unlessInterrupted(session.connect(), interrupted)
  const parts = { client, name: bytesOf(name), session, io, interrupted }
  await (proposal === undefined ? observe(parts) : campaign(bytesOf(proposal), parts))
}

interface Parts {
  readonly client: Client
  readonly name: Uint8Array
  readonly session: Session
  readonly io: Io
  readonly interrupted: AbortSignal
}

async function observe({ client, name, session, io, interrupted: signal }: Parts): Promise<void> {
  try {
    for await (const leader of observeLeaders(client, name, { signal })) {
      display(io, session.format, rangeViews(leader, session))
      // Apply backpressure if stdout is read slowly.
      await io.flush()
    }
  } catch (error) {
    const isOver = error instanceof ApiError && error.reason === 'contextCanceled' && signal.aborted
    if (!isOver) throw error
  }
}

async function campaign(
  proposal: Uint8Array,
  { client, name, session, io, interrupted }: Parts,
): Promise<void> {
  const { candidate, election } = await contend(client, { signal: interrupted }, async (candidate) => {
    const election = new Election(candidate, name)
    await election.campaign(proposal, { signal: interrupted })
    return { candidate, election }
  })
  const response = await client.kv.range({ key: election.key })
  display(io, session.format, rangeViews(response, session))
  if ((await firstAborted([interrupted, candidate.lost])) === candidate.lost) {
    throw new ExitError(ExitCode.Error, 'elect: session expired')
  }
  await election.resign().catch((error: unknown) => revokeAfter(error, candidate))
}
