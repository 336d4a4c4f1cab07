import { HistoryError } from '@etcd-ts/testkit'
import type { SimCluster } from '../sim-cluster.ts'
import type { Node } from '../sim-node.ts'
import type { WireNetwork } from './wire-network.ts'

export const METRICS_PORT = 2381
const STEP_MS = 200
const STEPS_MAX = 10

/**
 * Requests `path` from a member, which must respond with 200 within two seconds of its own running time.
 *
 * @returns the phase in which it has responded, or undefined if it has died or closed its connections first
 */
export async function probe(
  cluster: SimCluster,
  network: WireNetwork,
  node: Node,
  path: string,
): Promise<string | undefined> {
  const { process, phase, drains } = node
  // A member that stops closes its client URLs first.
  const socket = network.dial(
    'prober',
    node,
    phase === 'draining' || cluster.random.chance(0.5) ? METRICS_PORT : 2379,
  )
  let [head, respondedIn] = ['', phase]
  socket.on('error', (error) => (head ||= error.message))
  socket.on('data', (chunk: Buffer) => {
    if (head === '') respondedIn = node.phase
    if (head.length < 12) head += chunk.toString('latin1', 0, 12)
  })
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${node.name}\r\nConnection: close\r\n\r\n`)
  for (let step = 0; step < STEPS_MAX && !socket.destroyed; step++) await process!.clock.sleep(STEP_MS)
  if (head.startsWith('HTTP/1.1 200')) return respondedIn
  if (socket.destroyed && (phase === 'draining' || node.drains > drains)) return undefined
  throw new HistoryError(`${node.name} gives "${head}" for ${path} while ${phase}, then ${node.phase}`)
}
