import type { Command } from '../cli/command.ts'

/** The program `etcdutl`, which works on the files of stopped members. Each command has a file, loaded when it is needed. */
export const root: Command = {
  name: 'etcdutl',
  use: 'etcdutl',
  short:
    'Works on snapshot files and on the data directories of stopped members, of this project or of etcd.',
  hasPlainHelp: true,
  sharedFlags: [
    {
      name: 'write-out',
      short: 'w',
      type: 'string',
      default: 'simple',
      usage: 'output format: fields, json, protobuf, simple or table',
    },
    {
      name: 'timeout',
      type: 'duration',
      usage:
        'how long to wait for a member that is still running; 0: for ever (default: refuse its directory at once)',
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
