import { etcdserverpb } from '@etcd-ts/api'
import { type Command, entriesOf } from '../cli/command.ts'
import { clientCommand } from '../connection/client-command.ts'
import { messageViews, type Views } from '../output/display.ts'
import { headerFields, idField } from '../output/fields.ts'
import type { Style } from '../output/style.ts'
import { ExitCode, ExitError } from '../process/exit.ts'

const { AlarmResponse, AlarmType } = etcdserverpb

const list = clientCommand({
  name: 'list',
  use: 'list',
  short: 'Lists the active alarms',
  parse: () => undefined,
  call: async ({ client, session }) => alarmViews(await client.maintenance.alarms(session), session.style),
})

const disarm = clientCommand({
  name: 'disarm',
  use: 'disarm',
  short: 'Clears all alarms',
  parse: () => undefined,
  call: async ({ client, session }) => alarmViews(await client.maintenance.disarmAll(session), session.style),
})

function alarmViews(response: etcdserverpb.AlarmResponse, style: Style): Views {
  return {
    ...messageViews(AlarmResponse, response),
    simple: () =>
      response.alarms
        .map(({ memberID, alarm }) => `${memberPart(memberID)}alarm:${alarmName(alarm)}${style.alarmLineEnd}`)
        .join(''),
    fields: () => alarmFields(response, style),
  }
}

function alarmFields({ header, alarms }: etcdserverpb.AlarmResponse, style: Style): string {
  // Members before 3.5 send no header. etcdctl exits with the same code in that case.
  if (!header && style.alarmFieldsNeedHeader)
    throw new ExitError(ExitCode.BadConnection, 'the response has no header to print as fields')
  const lines = alarms.map(({ memberID, alarm }) => {
    return `${idField('MemberID', memberID, style)}"AlarmType" : ${alarmName(alarm)}\n\n`
  })
  return headerFields(header, style) + lines.join('')
}

/** The member of an alarm in protobuf's text format, which omits zeros. */
function memberPart(memberId: bigint): string {
  return memberId === 0n ? '' : `memberID:${memberId} `
}

function alarmName(alarm: number): string {
  const known = Object.entries(AlarmType).find(([, value]) => value === alarm)
  return known ? known[0] : String(alarm)
}

export const alarm: Command = {
  name: 'alarm',
  use: 'alarm <subcommand>',
  short: 'Lists and clears alarms',
  commands: entriesOf(disarm, list),
}
