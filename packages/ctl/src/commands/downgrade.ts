import { etcdserverpb } from '@etcd-ts/api'
import { type Command, entriesOf, type Invocation } from '../cli/command.ts'
import { openSession } from '../connection/session.ts'
import { display, messageViews } from '../output/display.ts'
import { fieldLine, headerFields } from '../output/fields.ts'
import { badArguments } from '../process/exit.ts'

const { DowngradeAction, DowngradeResponse } = etcdserverpb

const validate: Command = {
  name: 'validate',
  use: 'validate <TARGET_VERSION>',
  argumentsMax: 'checked',
  short: 'Checks whether the cluster can be downgraded to a version (such as 3.6)',
  run: (invocation) => requestDowngrade(invocation, 'VALIDATE', targetVersionOf(invocation.args)),
}

const enable: Command = {
  name: 'enable',
  use: 'enable <TARGET_VERSION>',
  argumentsMax: 'checked',
  short: 'Starts a downgrade to a version (such as 3.6), so that members of that version can join',
  run: (invocation) => requestDowngrade(invocation, 'ENABLE', targetVersionOf(invocation.args)),
}

const cancel: Command = {
  name: 'cancel',
  use: 'cancel',
  short: 'Cancels a downgrade',
  run: (invocation) => requestDowngrade(invocation, 'CANCEL', ''),
}

function targetVersionOf(args: readonly string[]): string {
  const [version] = args
  if (version === undefined) throw badArguments('TARGET_VERSION not provided')
  if (args.length > 1) throw badArguments('too many arguments')
  if (version === '') throw badArguments('target version not provided')
  return version
}

async function requestDowngrade(
  invocation: Invocation,
  action: keyof typeof DowngradeAction,
  version: string,
): Promise<void> {
  const session = await openSession(invocation)
  const client = await session.connect()
  const request = { action: DowngradeAction[action], version }
  const response = await client.maintenance.downgrade(request, session)
  display(invocation.io, session.format, {
    ...messageViews(DowngradeResponse, response),
    simple: () => `Downgrade ${action.toLowerCase()} success, cluster version ${response.version}\n`,
    ...(session.style.hasExtraFields && {
      fields: () => headerFields(response.header, session.style) + fieldLine('Version', response.version),
    }),
  })
}

export const downgrade: Command = {
  name: 'downgrade',
  use: 'downgrade <subcommand>',
  short: 'Downgrades the cluster to the previous minor version',
  commands: entriesOf(validate, enable, cancel),
}
