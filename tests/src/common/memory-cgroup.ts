import { existsSync, mkdtempSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Scope, type ServerProgram, freeAfter, ourServer } from '@etcd-ts/testkit'

/**
 * Our server in a new cgroup, whose limit covers the page cache too. The cgroup is removed when `scope` ends.
 *
 * @param parent a memory cgroup (v1 or v2) in which this user may create others
 */
export function limitedServer(scope: Scope, parent: string, limitBytes: number): ServerProgram {
  const cgroup = mkdtempSync(join(parent, 'etcd-ts-'))
  freeAfter(scope, () => rmdirSync(cgroup))
  const file = ['memory.max', 'memory.limit_in_bytes'].find((name) => existsSync(join(cgroup, name)))
  if (file === undefined) throw new Error(`${parent} is not a cgroup with the memory controller`)
  writeFileSync(join(cgroup, file), String(limitBytes))
  const program = ourServer()
  return {
    ...program,
    command: ['sh', '-c', 'echo $$ > "$0" && exec "$@"', join(cgroup, 'cgroup.procs'), ...program.command],
  }
}
