import { allowingRoles, type AuthClient } from '@etcd-ts/client'
import type { Command, Invocation } from '../../cli/command.ts'
import { type Session, openSession } from '../../connection/session.ts'
import { display } from '../../output/display.ts'
import { fieldLine } from '../../output/fields.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import { type PermissionRange, permissionRange, rangeFlags } from '../role/permission-range.ts'

/** The superuser role. It can be granted without having been created. */
const ROOT = 'root'

export const can: Command = {
  name: 'can',
  use: 'can [options] <user name> <read or write> <key> [endkey]',
  short: 'Checks whether a user has permission to read or write keys',
  notes: 'Prints "yes" and the roles that grant the permission, or prints "no" and exits with code 1.',
  flags: rangeFlags,
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [name, access, key, end] = args
  if (name === undefined || key === undefined || args.length > 4)
    throw badArguments('user can command requires user name, read or write, and key [endkey] as its argument')
  if (access !== 'read' && access !== 'write') throw badArguments(`invalid access: ${access}`)
  const keys = permissionRange(flags, key, end)
  const session = await openSession(invocation)
  const client = await session.connect()
  const roles = await rolesAllowing(client.auth, session, name, access, keys)
  const allowed = roles !== undefined
  display(io, session.format, {
    simple: () => (allowed ? `yes: ${roles.join(' ')}\n` : 'no\n'),
    json: () => `${JSON.stringify({ allowed, roles: roles ?? [] })}\n`,
    fields: () =>
      fieldLine('Allowed', allowed) + (roles ?? []).map((role) => fieldLine('Role', role)).join(''),
  })
  if (!allowed) throw new ExitError(ExitCode.Error, '')
}

async function rolesAllowing(
  auth: AuthClient,
  session: Session,
  name: string,
  access: 'read' | 'write',
  keys: PermissionRange,
): Promise<readonly string[] | undefined> {
  const { roles } = await auth.userGet({ name }, session)
  if (roles.includes(ROOT)) return [ROOT]
  const granted = roles.map(async (role) => ({
    role,
    permissions: (await auth.roleGet({ role }, session)).perm,
  }))
  return allowingRoles(await Promise.all(granted), access, keys)
}
