import { formatDuration } from '@etcd-ts/api'
import { callErrorText } from '../connection/call-error.ts'
import type { Command, Invocation } from '../cli/command.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { openSession } from '../connection/session.ts'
import { MissedMembers, memberEndpoints, warnOfOtherMember } from './endpoint/member-endpoints.ts'
import { styleOf } from '../output/style.ts'

export const defrag: Command = {
  name: 'defrag',
  use: 'defrag',
  short: 'Defragments the database of each endpoint to reclaim disk space',
  flags: [
    { name: 'cluster', type: 'bool', usage: 'use the endpoints of all members' },
    { name: 'data-dir', type: 'string', usage: 'defragment this data directory of a stopped member instead' },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { flags, io } = invocation
  const directory = flags.text('data-dir')
  if (directory !== '' && flags.bool('cluster'))
    throw badArguments('--data-dir and --cluster are mutually exclusive')
  if (directory !== '')
    return (await import('../files/defrag-directory.ts')).defragDirectory(directory, styleOf(flags, io))
  const session = await openSession(invocation)
  const endpoints = await memberEndpoints(session, flags)
  const client = await session.connect()
  const failures: unknown[] = []
  const missed = new MissedMembers()
  for (const target of endpoints) {
    const { endpoint } = target
    const started = process.hrtime.bigint()
    const took = (): string => formatDuration(process.hrtime.bigint() - started)
    try {
      await client.maintenance.defragment(endpoint, session)
      io.out(`Finished defragmenting etcd member[${endpoint}]. took ${took()}\n`)
      if (target.memberId === undefined) continue
      // etcd's response to Defragment has no header.
      const status = await client.maintenance.status(endpoint, session).catch(() => undefined)
      warnOfOtherMember(io, target, status?.header)
      missed.note(target, status?.header)
    } catch (error) {
      io.err(`${session.style.defragFailure(endpoint, took())} (${callErrorText(error)})\n`)
      failures.push(error)
    }
  }
  if (failures.length > 0) throw new ExitError(ExitCode.Error, '', { cause: new AggregateError(failures) })
  missed.check()
}
