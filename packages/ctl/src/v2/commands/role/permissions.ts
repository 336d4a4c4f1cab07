import { posix } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Command, Invocation } from '../../command.ts'
import { ExitCode, Failure } from '../../failure.ts'
import type { FlagSpec } from '../../flags.ts'
import { openForRole, putRole, readRole, type Permissions } from '../../users.ts'

const flags: readonly FlagSpec[] = [
  { names: ['path'], type: 'string', usage: 'a key, or a prefix followed by *' },
  { names: ['read'], type: 'bool', usage: 'permission to read' },
  { names: ['write'], type: 'bool', usage: 'permission to write' },
  { names: ['readwrite', 'rw'], type: 'bool', usage: 'permission to read and write' },
]

export const grant: Command = {
  name: 'grant',
  usage: 'grants a role permission to read or write',
  argsUsage: '<role>',
  flags,
  run: (invocation) => change(invocation, 'grant'),
}

export const revoke: Command = {
  name: 'revoke',
  usage: "revokes a role's permission to read or write",
  argsUsage: '<role>',
  flags,
  run: (invocation) => change(invocation, 'revoke'),
}

async function change(invocation: Invocation, how: 'grant' | 'revoke'): Promise<void> {
  const permissions = permissionsOf(invocation)
  const { client, name } = await openForRole(invocation)
  const before = await readRole(client, invocation, name)
  await putRole(client, invocation, name, { [how]: permissions })
  const after = await readRole(client, invocation, name)
  if (isDeepStrictEqual(after, before)) {
    const text = `Role not changed; already ${how === 'grant' ? 'granted' : 'revoked'}`
    throw new Failure(ExitCode.BadArguments, text)
  }
  invocation.io.out(`Role ${name} updated\n`)
}

/** Builds the permission from the flags. @throws Failure unless they give one canonical path and one access type */
function permissionsOf({ flags: given }: Invocation): Permissions {
  const path = given.text('path')
  if (path === '') throw new Failure(ExitCode.BadArguments, 'No path specified; please use `--path`')
  const canonical = canonicalPath(path)
  if (canonical !== path) {
    throw new Failure(ExitCode.BadArguments, `Not canonical path; please use \`--path=${canonical}\``)
  }
  const ways = ['read', 'write', 'readwrite'].filter((way) => given.bool(way))
  const [way] = ways
  if (way === undefined || ways.length > 1) {
    const text = 'Please specify exactly one of --read, --write or --readwrite'
    throw new Failure(ExitCode.BadArguments, text)
  }
  return { kv: { read: way === 'write' ? null : [path], write: way === 'read' ? null : [path] } }
}

/** Adds a leading slash and removes empty, `.` and `..` segments. A trailing slash is kept. */
function canonicalPath(path: string): string {
  const clean = posix.normalize(path.startsWith('/') ? path : `/${path}`)
  return path.endsWith('/') || clean === '/' ? clean : clean.replace(/\/$/, '')
}
