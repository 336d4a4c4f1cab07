// The programs of a product. `started` kills them when the run ends.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { basename } from 'node:path'
import { text } from 'node:stream/consumers'
import { ClusterServer } from '../servers.mjs'
import { started } from '../started.mjs'

const LIMITS = [`--quota-backend-bytes=${32 * 2 ** 30}`, '--max-txn-ops=10000']

/** Creates a cluster without starting it. */
export function newCluster({ name, command }, members, flags = []) {
  const cluster = new ClusterServer(name, [command, ...LIMITS, ...flags], { members })
  started.push(...cluster.members)
  return cluster
}

/** Runs the `etcdctl` or `etcdutl` that is next to the product's `etcd`. */
export async function runTool({ command }, tool, args) {
  const program = command.slice(0, -basename(command).length) + tool
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] })
  await once(child, 'spawn')
  started.push({ child, kill: () => child.kill('SIGKILL'), remove: () => undefined })
  const [log, [code, signal]] = await Promise.all([text(child.stderr), once(child, 'exit')])
  if (code !== 0) throw new Error(`${tool} exited with ${code ?? signal}:\n${log}`)
}
