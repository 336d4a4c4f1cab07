import type { Command } from '../cli/command.ts'
import { globalFlags } from './global-flags.ts'

/** The root command of `etcdctl`. Subcommands are loaded lazily to keep start-up fast. */
export const root: Command = {
  name: 'etcdctl',
  use: 'etcdctl',
  short: 'Reads, writes and manages an etcd cluster.',
  sharedFlags: globalFlags,
  // "Did you mean this?" lists suggestions in this order.
  commands: [
    { name: 'get', load: async () => (await import('./get.ts')).get },
    { name: 'put', load: async () => (await import('./put.ts')).put },
    { name: 'del', load: async () => (await import('./del.ts')).del },
    { name: 'txn', load: async () => (await import('./txn.ts')).txn },
    { name: 'compaction', load: async () => (await import('./compaction.ts')).compaction },
    { name: 'history', load: async () => (await import('./history.ts')).history, isNewer: true },
    { name: 'diff', load: async () => (await import('./diff.ts')).diff, isNewer: true },
    { name: 'undo', load: async () => (await import('./undo.ts')).undo, isNewer: true },
    { name: 'audit', load: async () => (await import('./audit/audit.ts')).audit, isNewer: true },
    { name: 'du', load: async () => (await import('./du.ts')).du, isNewer: true },
    { name: 'top', load: async () => (await import('./top/top.ts')).top, isNewer: true },
    { name: 'doctor', load: async () => (await import('./doctor.ts')).doctor, isNewer: true },
    { name: 'alarm', load: async () => (await import('./alarm.ts')).alarm },
    { name: 'defrag', load: async () => (await import('./defrag.ts')).defrag },
    { name: 'endpoint', load: async () => (await import('./endpoint/endpoint.ts')).endpoint },
    { name: 'move-leader', load: async () => (await import('./move-leader.ts')).moveLeader },
    { name: 'watch', load: async () => (await import('./watch.ts')).watch },
    { name: 'version', load: async () => (await import('./version.ts')).version },
    { name: 'lease', load: async () => (await import('./lease.ts')).lease },
    { name: 'lock', load: async () => (await import('./lock.ts')).lock },
    { name: 'elect', load: async () => (await import('./elect.ts')).elect },
    {
      name: 'downgrade',
      load: async () => (await import('./downgrade.ts')).downgrade,
      isNewer: true,
    },
    { name: 'member', load: async () => (await import('./member.ts')).member },
    { name: 'snapshot', load: async () => (await import('./snapshot.ts')).snapshot },
    { name: 'make-mirror', load: async () => (await import('./make-mirror.ts')).makeMirror },
    { name: 'auth', load: async () => (await import('./auth.ts')).auth },
    { name: 'user', load: async () => (await import('./user.ts')).user },
    { name: 'role', load: async () => (await import('./role.ts')).role },
    { name: 'check', load: async () => (await import('./check/check.ts')).check },
    { name: 'options', load: async () => (await import('./options.ts')).options, isNewer: true },
    { name: 'help', load: async () => (await import('./help.ts')).help },
    {
      name: 'completion',
      load: async () => (await import('./completion/completion.ts')).completionOf('etcdctl'),
    },
  ],
}
