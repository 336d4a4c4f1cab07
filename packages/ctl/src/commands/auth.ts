import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { type Command, entriesOf } from '../cli/command.ts'
import { type Connected, clientCommand, noArguments } from '../connection/client-command.ts'
import { messageViews } from '../output/display.ts'
import { fieldLine, headerFields } from '../output/fields.ts'
import { badArguments } from '../process/exit.ts'

const ROOT = 'root'

const enable = clientCommand({
  name: 'enable',
  use: 'enable',
  argumentsMax: 'checked',
  short: 'Enables authentication',
  notes: [
    'Every request must then be authenticated. The root user must exist. If it lacks the root role, that role is',
    'created and granted first.',
  ].join('\n'),
  flags: [
    {
      name: 'set-up-root',
      type: 'bool',
      newer: true,
      usage:
        'if authentication is disabled, first create or update the root user from --user=root and --password',
    },
  ],
  parse: noArguments('auth enable command does not accept any arguments'),
  async call(connected) {
    const { client, session, flags, io } = connected
    if (flags.bool('set-up-root')) await setUpRoot(connected)
    try {
      await client.auth.authEnable(session)
    } catch (error) {
      if (!(error instanceof ApiError && error.reason === 'rootRoleNotExist')) throw error
      await client.auth.roleAdd({ name: ROOT }, session)
      await client.auth.userGrantRole({ user: ROOT, role: ROOT }, session)
      await client.auth.authEnable(session)
    }
    io.out('Authentication Enabled\n')
  },
})

/** May be repeated after an interruption at any step. */
async function setUpRoot({ client: { auth }, session, flags }: Connected): Promise<void> {
  const root = { name: ROOT, password: flags.text('password') }
  if (flags.text('user') !== ROOT || root.password === '')
    throw badArguments('--set-up-root needs --user=root and --password')
  if ((await auth.authStatus(session)).enabled) return
  if ((await auth.userList(session)).users.includes(ROOT)) await auth.userChangePassword(root, session)
  else await auth.userAdd(root, session)
  if (!(await auth.roleList(session)).roles.includes(ROOT)) await auth.roleAdd({ name: ROOT }, session)
  await auth.userGrantRole({ user: ROOT, role: ROOT }, session)
}

const disable = clientCommand({
  name: 'disable',
  use: 'disable',
  argumentsMax: 'checked',
  short: 'Disables authentication',
  notes: 'Any client that can reach a member then has full access. Users and roles are kept.',
  parse: noArguments('auth disable command does not accept any arguments'),
  async call({ client, session, io }) {
    await client.auth.authDisable(session)
    io.out('Authentication Disabled\n')
  },
})

const status = clientCommand({
  name: 'status',
  use: 'status',
  argumentsMax: 'checked',
  short: 'Shows whether authentication is enabled',
  notes: 'The auth revision increases with every change to users or roles. Requires etcd 3.5 or later.',
  parse: noArguments('auth status command does not accept any arguments'),
  async call({ client, session }) {
    const response = await client.auth.authStatus(session)
    const { header, enabled, authRevision } = response
    return {
      ...messageViews(etcdserverpb.AuthStatusResponse, response),
      simple: () => `Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`,
      ...(session.style.hasExtraFields && {
        fields: () =>
          headerFields(header, session.style) +
          fieldLine('Enabled', enabled) +
          fieldLine('AuthRevision', authRevision),
      }),
    }
  },
})

export const auth: Command = {
  name: 'auth',
  use: 'auth <enable or disable>',
  short: 'Enables and disables authentication',
  commands: entriesOf(enable, disable, status),
}
