import { setTimeout } from 'node:timers/promises'
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { Client } from '@etcd-ts/client'
import type { Command, Invocation } from '../../cli/command.ts'
import { logLine } from '../../connection/environment.ts'
import { type Session, openSession } from '../../connection/session.ts'
import { badArguments } from '../../process/exit.ts'
import type { Io } from '../../process/io.ts'
import { displayChange, memberIdOf } from './common.ts'

const ROUND_MS = 1000

export const promote: Command = {
  name: 'promote',
  use: 'promote <memberID>',
  short: 'Promotes a learner to a voting member',
  long: 'A learner can be promoted once it has caught up with the leader.',
  flags: [
    {
      name: 'all',
      type: 'bool',
      newer: true,
      usage: 'promote all learners, waiting for each to catch up',
    },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const isAll = flags.bool('all')
  if (isAll && args.length > 0) throw badArguments('--all takes no member ID')
  const memberId = isAll ? undefined : memberIdOf(args)
  const session = await openSession(invocation)
  // With --all, "learner not ready" is expected and retried, so it is not logged.
  const client = await session.connect(undefined, { warns: !isAll })
  if (memberId === undefined) await promoteAll(client, session, io)
  else await promoteOne(memberId, client, session, io)
}

async function promoteOne(memberId: bigint, client: Client, session: Session, io: Io): Promise<void> {
  const response = await client.cluster.memberPromote({ ID: memberId }, session)
  displayChange(session, io, etcdserverpb.MemberPromoteResponse, response, {
    memberId,
    change: 'promoted in',
  })
}

/** Retries until every learner has been promoted. */
async function promoteAll(client: Client, session: Session, io: Io): Promise<void> {
  for (let logged = ''; ; await setTimeout(ROUND_MS)) {
    const { members } = await client.cluster.memberList({}, session)
    const waiting: string[] = []
    for (const { ID, isLearner, name, peerURLs } of members) {
      if (!isLearner) continue
      try {
        await promoteOne(ID, client, session, io)
      } catch (error) {
        if (!(error instanceof ApiError) || error.reason !== 'learnerNotReady') throw error
        waiting.push(name || peerURLs.join())
      }
    }
    if (waiting.length === 0) return
    if (waiting.join() !== logged)
      logLine(io, 'info', 'waiting for learners to catch up', { members: waiting })
    logged = waiting.join()
  }
}
