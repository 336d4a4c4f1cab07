// Memory limits for the servers of a benchmark. Linux only.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Creates a cgroup with a memory limit, which is removed when this process exits.
 *
 * @param parent a memory cgroup (v1 or v2) in which this user may create others; undefined for no limit
 * @returns the words that run a command in it
 */
export function limited(parent, name, limitBytes) {
  if (parent === undefined) return []
  const cgroup = join(parent, `etcd-ts-${process.pid}-${name}`)
  mkdirSync(cgroup)
  // This runs after the handler of started.mjs, which kills the servers. A cgroup is busy until its process has gone.
  process.once('exit', () => {
    while (readFileSync(join(cgroup, 'cgroup.procs'), 'utf8') !== '');
    rmdirSync(cgroup)
  })
  const file = existsSync(join(cgroup, 'memory.max')) ? 'memory.max' : 'memory.limit_in_bytes'
  writeFileSync(join(cgroup, file), String(limitBytes))
  return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', join(cgroup, 'cgroup.procs')]
}
