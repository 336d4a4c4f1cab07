import type { Command } from '../../cli/command.ts'

export const snapshot: Command = {
  name: 'snapshot',
  use: 'snapshot <subcommand>',
  short: 'Saves, inspects and restores snapshots',
  commands: [
    { name: 'save', load: async () => (await import('./save.ts')).save },
    { name: 'restore', load: async () => (await import('./restore.ts')).restore },
    { name: 'status', load: async () => (await import('./status.ts')).status },
  ],
}
