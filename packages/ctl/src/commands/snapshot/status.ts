import type { Command } from '../../cli/command.ts'
import { applyEnvironment } from '../../connection/environment.ts'
import { printSnapshotStatus } from '../../files/snapshot-status.ts'

export const status: Command = {
  name: 'status',
  use: 'status <filename>',
  short: 'Shows the hash, revision, key count and size of a snapshot file',
  run: (invocation) => {
    applyEnvironment(invocation.flags, invocation.globals, invocation.io)
    return printSnapshotStatus(invocation)
  },
}
