import type { Command } from '../cli/command.ts'
import { outputVersionFlag } from '../output/style.ts'

export const root: Command = {
  name: 'etcdutl',
  use: 'etcdutl',
  short: 'Works offline on snapshot files and data directories of etcd-ts and etcd.',
  hasPlainHelp: true,
  sharedFlags: [
    {
      name: 'write-out',
      short: 'w',
      type: 'string',
      default: 'simple',
      usage: 'output format: fields, json, protobuf, simple or table',
    },
    outputVersionFlag,
    {
      name: 'timeout',
      type: 'duration',
      usage: 'how long to wait for a running member to stop; 0: forever (default: fail immediately)',
    },
  ],
  commands: [
    { name: 'backup', load: async () => (await import('./commands/backup.ts')).backup },
    { name: 'check', load: async () => (await import('./commands/check.ts')).check },
    {
      name: 'completion',
      load: async () => (await import('../commands/completion/completion.ts')).completionOf('etcdutl'),
    },
    { name: 'defrag', load: async () => (await import('./commands/defrag.ts')).defrag },
    { name: 'hashkv', load: async () => (await import('./commands/hashkv.ts')).hashkv },
    { name: 'help', load: async () => (await import('../commands/help.ts')).help },
    { name: 'migrate', load: async () => (await import('./commands/migrate.ts')).migrate },
    { name: 'recover', load: async () => (await import('./commands/recover.ts')).recover },
    { name: 'snapshot', load: async () => (await import('./commands/snapshot.ts')).snapshot },
    { name: 'version', load: async () => (await import('./commands/version.ts')).version },
  ],
}
