import { etcdserverpb, parseInteger } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { callErrorText } from '../connection/call-error.ts'
import type { Command, Invocation } from '../cli/command.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { display, messageViews } from '../output/display.ts'
import { openSession } from '../connection/session.ts'
import { MOVE_IS_TEMPORARY, hasLowerRankedVoter } from '../hints/leader-rank.ts'

const { MoveLeaderResponse } = etcdserverpb

export const moveLeader: Command = {
  name: 'move-leader',
  use: 'move-leader <transferee-member-id>',
  argumentsMax: 'checked',
  short: 'Makes the given member the leader',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io, hints } = invocation
  const [text] = args
  if (text === undefined || args.length > 1) throw badArguments('move-leader command needs 1 argument')
  const targetID = memberIdOf(text)
  const session = await openSession(invocation)
  const client = await session.connect()
  // Only the leader accepts this request.
  for (const endpoint of session.endpoints) {
    const status = await client.maintenance.status(endpoint, session).catch((error: unknown) => {
      throw new ExitError(ExitCode.Error, callErrorText(error), { cause: error })
    })
    const memberId = status.header?.memberId ?? 0n
    if (status.leader !== memberId) continue
    const response = await client.maintenance.moveLeader(endpoint, targetID, session)
    display(io, session.format, {
      ...messageViews(MoveLeaderResponse, response),
      simple: () => `Leadership transferred from ${hex(memberId)} to ${hex(targetID)}\n`,
    })
    const timeoutMs = flags.changed('command-timeout') ? session.timeoutMs : undefined
    if (hints !== undefined && (await hasLowerRankedVoter(client, endpoint, targetID, timeoutMs)))
      hints.printText(MOVE_IS_TEMPORARY)
    return
  }
  throw badArguments(`no leader endpoint given at [${session.endpoints.join(' ')}]`)
}

function memberIdOf(text: string): bigint {
  try {
    return parseInteger(text, { base: 16, signed: false })
  } catch (error) {
    throw badArguments(messageOf(error))
  }
}

function hex(id: bigint): string {
  return id.toString(16)
}
