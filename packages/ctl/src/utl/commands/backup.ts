import { backUpMember, dataPaths } from '@etcd-ts/data-dir'
import type { Command } from '../../cli/command.ts'
import { loggerOf } from '../../files/logger.ts'
import { waitUntilStopped } from '../../files/wait-until-stopped.ts'

export const backup: Command = {
  name: 'backup',
  use: 'backup',
  short: 'Copies a data directory without the membership of its cluster',
  notes:
    'Start a member on the copy with --force-new-cluster. For API 3 alone, prefer `etcdctl snapshot save`.',
  flags: [
    { name: 'data-dir', type: 'string', required: true, usage: 'data directory of a member' },
    { name: 'wal-dir', type: 'string', usage: 'its log directory, if it is elsewhere' },
    { name: 'backup-dir', type: 'string', required: true, usage: 'data directory to create' },
    { name: 'backup-wal-dir', type: 'string', usage: 'log directory to create, if it is to be elsewhere' },
    {
      name: 'with-v3',
      type: 'bool',
      default: 'true',
      usage: 'also copy the keys of API 3; the member must be stopped',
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
