import type { Command } from '../../cli/command.ts'

export const lease: Command = {
  name: 'lease',
  use: 'lease <subcommand>',
  short: 'Manages leases',
  commands: [
    { name: 'grant', load: async () => (await import('./grant.ts')).grant },
    { name: 'revoke', load: async () => (await import('./revoke.ts')).revoke },
    { name: 'timetolive', load: async () => (await import('./timetolive.ts')).timetolive },
    { name: 'list', load: async () => (await import('./list.ts')).list },
    { name: 'keep-alive', load: async () => (await import('./keep-alive.ts')).keepAlive },
  ],
}
