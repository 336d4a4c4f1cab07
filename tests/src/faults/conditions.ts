/** What slows all members of a saturated cluster equally. Each condition returns the prefix of a member's command. */
import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { SYNCS, strace } from './faults.ts'
import { type Command, atExit } from './sandbox.ts'

/** Of the default period of 100 ms. */
const CPU_QUOTA_US = 33_333

function throttled(): Command {
  const isV2 = existsSync('/sys/fs/cgroup/cgroup.controllers')
  const cgroup = mkdtempSync(join('/sys/fs/cgroup', isV2 ? '' : 'cpu', 'etcd-ts-'))
  const processes = join(cgroup, 'cgroup.procs')
  atExit(() => {
    // The member has just been killed, and the cgroup is busy until it has gone.
    while (readFileSync(processes, 'utf8') !== '');
    rmdirSync(cgroup)
  })
  writeFileSync(join(cgroup, isV2 ? 'cpu.max' : 'cpu.cfs_quota_us'), String(CPU_QUOTA_US))
  return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', processes]
}

export const conditions: Readonly<Record<string, () => Command>> = {
  plain: () => [],
  'slow disks': () => [
    ...strace(SYNCS, 'delay_enter=200ms'),
    '--seccomp-bpf',
    '--daemonize',
    '--output=/dev/null',
  ],
  'a third of a core': throttled,
}
