import type { Group } from './command.ts'
import { globalFlags } from './global-flags.ts'

export const root: Group = {
  name: 'etcdctl',
  usage: 'Reads, writes and manages the v2 keys of an etcd cluster.',
  flags: globalFlags,
  // The help lists the commands in this order.
  commands: [
    { name: 'backup', load: async () => (await import('./commands/backup.ts')).backup },
    {
      name: 'cluster-health',
      load: async () => (await import('./commands/cluster-health.ts')).clusterHealth,
    },
    { name: 'mk', load: async () => (await import('./commands/write.ts')).mk },
    { name: 'mkdir', load: async () => (await import('./commands/write.ts')).mkdir },
    { name: 'rm', load: async () => (await import('./commands/write.ts')).rm },
    { name: 'rmdir', load: async () => (await import('./commands/write.ts')).rmdir },
    { name: 'get', load: async () => (await import('./commands/read.ts')).get },
    { name: 'ls', load: async () => (await import('./commands/read.ts')).ls },
    { name: 'set', load: async () => (await import('./commands/write.ts')).set },
    { name: 'setdir', load: async () => (await import('./commands/write.ts')).setdir },
    { name: 'update', load: async () => (await import('./commands/write.ts')).update },
    { name: 'updatedir', load: async () => (await import('./commands/write.ts')).updatedir },
    { name: 'watch', load: async () => (await import('./commands/watch.ts')).watch },
    { name: 'exec-watch', load: async () => (await import('./commands/exec-watch.ts')).execWatch },
    { name: 'member', load: async () => (await import('./commands/member.ts')).member },
    { name: 'user', load: async () => (await import('./commands/user.ts')).user },
    { name: 'role', load: async () => (await import('./commands/role.ts')).role },
    { name: 'auth', load: async () => (await import('./commands/auth.ts')).auth },
  ],
}
