import type { Group } from '../../command.ts'

export const auth: Group = {
  name: 'auth',
  usage: 'enables and disables authentication',
  commands: [
    { name: 'enable', load: async () => (await import('./switch.ts')).enable },
    { name: 'disable', load: async () => (await import('./switch.ts')).disable },
  ],
}
