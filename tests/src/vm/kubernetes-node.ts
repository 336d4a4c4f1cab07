/** What the scenarios with a kubelet share. */
import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Scope, findProgram, makeTempDir } from '@etcd-ts/testkit'
import { WAIT_MS } from './guest.ts'
import { type ImageArchive, PAUSE_IMAGE } from './images.ts'

export const NODE_ADDRESS = '10.0.2.15'
const RETRY_MS = 3000
const NETWORK = {
  cniVersion: '1.0.0',
  name: 'pods',
  type: 'ptp',
  ipam: { type: 'host-local', subnet: '10.244.0.0/24', routes: [{ dst: '0.0.0.0/0' }] },
}

/**
 * Context switches are so slow under emulation that the short sleeps of Go's runtime can use up the CPU. This gives new
 * processes a timer slack of 10 ms, and longer time slices.
 */
const SWITCH_LESS = `echo 10000000 > /proc/1/timerslack_ns
echo 100000000 > /sys/kernel/debug/sched/latency_ns
echo 25000000 | tee /sys/kernel/debug/sched/{min,wakeup}_granularity_ns`

/** A script for a guest that has `nodeFiles`. */
export const START_CONTAINERD = `${SWITCH_LESS}
ln -sf /mnt/bin/* /usr/local/bin/
# With fixed addresses, QEMU reuses the code that it has translated for earlier processes.
sysctl -q net.ipv4.ip_forward=1 kernel.randomize_va_space=0
mkdir -p /etc/cni/net.d
echo '${JSON.stringify(NETWORK)}' > /etc/cni/net.d/pods.conf
cat > /etc/containerd/config.toml <<END
version = 2
root = "/mnt/containerd"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${PAUSE_IMAGE}"
cni.bin_dir = "/usr/lib/cni"
containerd.runtimes.runc.runtime_type = "io.containerd.runc.v2"
containerd.runtimes.runc.options.SystemdCgroup = true
END
mount -o remount,rw /mnt
systemctl start containerd`

export function programPath(name: string): string {
  return findProgram(name) ?? assert.fail(`${name} is not on PATH; \`npm run test:vm\` installs it`)
}

/** @returns a directory for `GuestOptions.files` */
export async function nodeFiles(
  scope: Scope,
  images: ImageArchive,
  programs: readonly string[],
): Promise<string> {
  const files = makeTempDir(scope, 'node')
  await images.importInto(join(files, 'containerd'))
  for (const name of programs) cpSync(programPath(name), join(files, 'bin', name), { dereference: true })
  return files
}

/** Repeats `attempt` until it succeeds. `eventually` polls so often that it would slow the guest down. */
export async function retry(attempt: () => unknown): Promise<void> {
  const endMs = performance.now() + WAIT_MS
  for (;;) {
    try {
      await attempt()
      return
    } catch (error) {
      if (performance.now() > endMs) throw error
      await sleep(RETRY_MS)
    }
  }
}

/** @returns a function that runs a subtest. The first that fails prints `diagnose`, and the rest are skipped. */
export function stepsOf(t: TestContext, diagnose: () => Promise<string>) {
  let hasFailed = false
  return (name: string, action: () => Promise<unknown>): Promise<void> =>
    t.test(name, { skip: hasFailed }, async (t) => {
      try {
        await action()
      } catch (error) {
        hasFailed = true
        t.diagnostic(await diagnose().catch(String))
        throw error
      }
    })
}

export const PRINT_LOGS = 'journalctl -u kubelet -n 30; tail -n 20 /var/log/pods/*etcd*/*/*.log'
