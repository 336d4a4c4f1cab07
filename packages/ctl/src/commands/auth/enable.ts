import { ApiError } from '@etcd-ts/api'
import type { Client } from '@etcd-ts/client'
import type { Command, Invocation } from '../../cli/command.ts'
import { type Session, openSession } from '../../connection/session.ts'
import { badArguments } from '../../process/exit.ts'

const ROOT = 'root'

export const enable: Command = {
  name: 'enable',
  use: 'enable',
  short: 'Enables authentication',
  notes: [
    'Every request must then be authenticated. The root user must exist. If it lacks the root role, that role is',
    'created and granted first.',
  ].join('\n'),
  run,
}

async function run(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 0) throw badArguments('auth enable command does not accept any arguments')
  const session = await openSession(invocation)
  const client = await session.connect()
  try {
    await client.auth.authEnable(session)
  } catch (error) {
    if (!(error instanceof ApiError && error.reason === 'rootRoleNotExist')) throw error
    await grantRoot(client, session)
    await client.auth.authEnable(session)
  }
  invocation.io.out('Authentication Enabled\n')
}

async function grantRoot(client: Client, session: Session): Promise<void> {
  await client.auth.roleAdd({ name: ROOT }, session)
  await client.auth.userGrantRole({ user: ROOT, role: ROOT }, session)
}
