import type { Command } from '../../cli/command.ts'

export const endpoint: Command = {
  name: 'endpoint',
  use: 'endpoint <subcommand>',
  short: 'Inspects individual endpoints',
  sharedFlags: [{ name: 'cluster', type: 'bool', usage: 'use the endpoints of all members' }],
  commands: [
    { name: 'health', load: async () => (await import('./health.ts')).health },
    { name: 'status', load: async () => (await import('./status.ts')).status },
    { name: 'hashkv', load: async () => (await import('./hashkv.ts')).hashkv },
  ],
}
