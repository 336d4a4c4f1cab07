// Memory and CPU limits for the servers of a benchmark. Linux only.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** The default of Linux and of Kubernetes. */
const PERIOD_US = 100_000

/**
 * Creates a cgroup with a memory limit, which is removed when this process exits.
 *
 * @param parent a memory cgroup (v1 or v2) in which this user may create others; undefined for no limit
 * @returns the words that run a command in it
 */
export function limited(parent, name, limitBytes) {
  if (parent === undefined) return []
  return create(parent, name, { 'memory.max': limitBytes, 'memory.limit_in_bytes': limitBytes })
}

/** The same with a CPU quota. @param parent a cpu cgroup */
export function limitedToCores(parent, name, cores) {
  const quotaUs = cores * PERIOD_US
  return create(parent, name, { 'cpu.max': `${quotaUs} ${PERIOD_US}`, 'cpu.cfs_quota_us': quotaUs })
}

/** The directory of this process's cgroup, at the usual mount point. @param controller `cpu` or `memory` */
export function ownCgroup(controller) {
  const own = readFileSync('/proc/self/cgroup', 'utf8')
  const v1 = new RegExp(`[:,]${controller}(?:,\\w+)*:(.*)`).exec(own)
  return v1 === null
    ? join('/sys/fs/cgroup', /^0::(.*)/m.exec(own)[1])
    : join('/sys/fs/cgroup', controller, v1[1])
}

/** The directory of the cgroup that is created with this name. */
export const cgroupOf = (parent, name) => join(parent, `etcd-ts-${process.pid}-${name}`)

/** @type {string[]} */
const created = []

function removeCreated() {
  for (const cgroup of created) {
    // A cgroup is busy until its process has gone.
    while (readFileSync(join(cgroup, 'cgroup.procs'), 'utf8') !== '');
    rmdirSync(cgroup)
  }
}

/** @param limit its value by the name of its file, in v2 and in v1 */
function create(parent, name, limit) {
  const cgroup = cgroupOf(parent, name)
  mkdirSync(cgroup)
  // This runs after the handler of started.mjs, which kills the servers.
  if (created.push(cgroup) === 1) process.once('exit', removeCreated)
  const file = Object.keys(limit).find((each) => existsSync(join(cgroup, each)))
  if (file === undefined) throw new Error(`cgroups in ${parent} have no ${Object.keys(limit).join(' or ')}`)
  writeFileSync(join(cgroup, file), String(limit[file]))
  return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', join(cgroup, 'cgroup.procs')]
}
