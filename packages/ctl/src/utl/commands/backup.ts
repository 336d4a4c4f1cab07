import { backUpMember, dataPaths } from '@etcd-ts/data-dir'
import type { Command } from '../../cli/command.ts'
import { loggerOf } from '../../connection/logger.ts'
import { waitUntilStopped } from '../../files/wait-until-stopped.ts'

export const backup: Command = {
  name: 'backup',
  use: 'backup',
  short: 'Copies a data directory without its cluster membership',
  notes:
    'Start a member on the copy with --force-new-cluster. If you use only the v3 API, prefer `etcdctl snapshot save`.',
  flags: [
    { name: 'data-dir', type: 'string', required: true, usage: 'data directory of a member' },
    { name: 'wal-dir', type: 'string', usage: 'WAL directory of the member, if separate' },
    { name: 'backup-dir', type: 'string', required: true, usage: 'data directory to create' },
    { name: 'backup-wal-dir', type: 'string', usage: 'WAL directory to create, if separate' },
    {
      name: 'with-v3',
      type: 'bool',
      default: 'true',
      usage: 'also copy the v3 data; the member must be stopped',
    },
  ],
  run: async ({ flags, io }) => {
    const from = dataPaths(flags.text('data-dir'), flags.text('wal-dir'))
    const withV3 = flags.bool('with-v3')
    if (withV3) await waitUntilStopped(flags, from.dataDir)
    await backUpMember({
      from,
      to: dataPaths(flags.text('backup-dir'), flags.text('backup-wal-dir')),
      withV3,
      logger: loggerOf(io),
    })
  },
}
