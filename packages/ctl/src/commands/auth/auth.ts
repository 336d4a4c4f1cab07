import type { Command } from '../../cli/command.ts'

export const auth: Command = {
  name: 'auth',
  use: 'auth <enable or disable>',
  short: 'Enables and disables authentication',
  commands: [
    { name: 'enable', load: async () => (await import('./enable.ts')).enable },
    { name: 'disable', load: async () => (await import('./disable.ts')).disable },
    { name: 'status', load: async () => (await import('./status.ts')).status },
  ],
}
