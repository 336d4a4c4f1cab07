import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../cli/command.ts'
import { badArguments, ExitCode, ExitError } from '../process/exit.ts'
import { openSession } from '../connection/session.ts'
import type { Io } from '../process/io.ts'
import { display, messageViews, type Format } from '../output/display.ts'
import { fieldLine, headerFields } from '../output/fields.ts'

const { AlarmResponse, AlarmType } = etcdserverpb

export const alarm: Command = {
  name: 'alarm',
  use: 'alarm <subcommand>',
  short: 'Lists and clears alarms',
  commands: [
    { name: 'disarm', load: () => Promise.resolve(disarm) },
    { name: 'list', load: () => Promise.resolve(list) },
  ],
}

const list: Command = {
  name: 'list',
  use: 'list',
  short: 'Lists the active alarms',
  run: listAlarms,
}

async function listAlarms(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 0) throw badArguments('alarm list command accepts no arguments')
  const session = await openSession(invocation)
  const client = await session.connect()
  displayAlarms(invocation.io, session.format, await client.maintenance.alarms(session))
}

const disarm: Command = {
  name: 'disarm',
  use: 'disarm',
  short: 'Clears all alarms',
  run: disarmAll,
}

async function disarmAll(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 0) throw badArguments('alarm disarm command accepts no arguments')
  const session = await openSession(invocation)
  const client = await session.connect()
  displayAlarms(invocation.io, session.format, await client.maintenance.disarmAll(session))
}

function displayAlarms(io: Io, format: Format, response: etcdserverpb.AlarmResponse): void {
  display(io, format, {
    ...messageViews(AlarmResponse, response),
    simple: () =>
      response.alarms
        .map(({ memberID, alarm }) => `${memberPart(memberID)}alarm:${alarmName(alarm)} \n`)
        .join(''),
    fields: () => alarmFields(response),
  })
}

function alarmFields({ header, alarms }: etcdserverpb.AlarmResponse): string {
  // Members before 3.5 send no header. etcdctl exits with the same code in that case.
  if (!header) throw new ExitError(ExitCode.BadConnection, 'the response has no header to print as fields')
  const lines = alarms.map(({ memberID, alarm }) => {
    return `${fieldLine('MemberID', memberID)}"AlarmType" : ${alarmName(alarm)}\n\n`
  })
  return headerFields(header) + lines.join('')
}

/** The member of an alarm in protobuf's text format, which omits zeros. */
function memberPart(memberId: bigint): string {
  return memberId === 0n ? '' : `memberID:${memberId} `
}

function alarmName(alarm: number): string {
  const known = Object.entries(AlarmType).find(([, value]) => value === alarm)
  return known ? known[0] : String(alarm)
}
