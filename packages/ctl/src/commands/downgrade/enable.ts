import type { Command } from '../../cli/command.ts'
import { requestDowngrade, targetVersionOf } from './common.ts'

export const enable: Command = {
  name: 'enable',
  use: 'enable <TARGET_VERSION>',
  short: 'Starts a downgrade to a version (such as 3.4), so that members of that version can join',
  run: (invocation) => requestDowngrade(invocation, 'ENABLE', targetVersionOf(invocation.args)),
}
