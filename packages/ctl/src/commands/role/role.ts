import type { Command } from '../../cli/command.ts'

export const role: Command = {
  name: 'role',
  use: 'role <subcommand>',
  short: 'Manages roles and their permissions',
  commands: [
    { name: 'add', load: async () => (await import('./add.ts')).add },
    { name: 'delete', load: async () => (await import('./delete.ts')).deleteRole },
    { name: 'get', load: async () => (await import('./get.ts')).get },
    { name: 'list', load: async () => (await import('./list.ts')).list },
    { name: 'grant-permission', load: async () => (await import('./grant-permission.ts')).grantPermission },
    {
      name: 'revoke-permission',
      load: async () => (await import('./revoke-permission.ts')).revokePermission,
    },
  ],
}
