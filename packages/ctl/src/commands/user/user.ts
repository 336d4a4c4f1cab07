import type { Command } from '../../cli/command.ts'

export const user: Command = {
  name: 'user',
  use: 'user <subcommand>',
  short: 'Manages users',
  commands: [
    { name: 'add', load: async () => (await import('./add.ts')).add },
    { name: 'can', load: async () => (await import('./can.ts')).can },
    { name: 'delete', load: async () => (await import('./delete.ts')).deleteUser },
    { name: 'get', load: async () => (await import('./get.ts')).get },
    { name: 'list', load: async () => (await import('./list.ts')).list },
    { name: 'passwd', load: async () => (await import('./passwd.ts')).passwd },
    { name: 'grant-role', load: async () => (await import('./grant-role.ts')).grantRole },
    { name: 'revoke-role', load: async () => (await import('./revoke-role.ts')).revokeRole },
  ],
}
