import { HistoryError, type SeededRandom, type SimClock, type SimSocket } from '@etcd-ts/testkit'
import type { Node } from './sim-node.ts'

export const METRICS_PORT = 2381
const STEP_MS = 200
const STEPS_MAX = 10
const OK = 'HTTP/1.1 200'

/** What the probes need of a `SimCluster`. */
export interface ProbedCluster {
  readonly clock: SimClock
  readonly random: SeededRandom
  fail(error: unknown): void
}

/** `/livez` and `/metrics` must respond with 200 in every phase, within two seconds of the member's running time. */
export class ProbeCheck {
  /** The path of each response, and the phase in which it arrived. */
  readonly responses: string[] = []
  readonly #cluster: ProbedCluster
  readonly #dial: (node: Node, port: number) => SimSocket

  constructor(cluster: ProbedCluster, dial: (node: Node, port: number) => SimSocket) {
    this.#cluster = cluster
    this.#dial = dial
  }

  /** Every start passes through the usual phases, so a sample of those is enough. Rendering the metrics is slow. */
  entered(node: Node): void {
    const isUsual = ['locking', 'bootstrapping', 'identifying', 'opening', 'joining', 'ready'].includes(
      node.phase!,
    )
    if (!isUsual || this.#cluster.random.chance(0.15)) this.probe(node)
  }

  probe(node: Node): void {
    const cluster = this.#cluster
    if (!node.isUp || node.phase === undefined) return
    this.get(node, cluster.random.chance(0.2) ? '/metrics' : '/livez').catch((error: unknown) =>
      cluster.fail(error),
    )
  }

  /** Asks `/readyz`, with the timeout of one second that is the default in Kubernetes. */
  isReady(node: Node): Promise<boolean> {
    const socket = this.#dial(node, METRICS_PORT)
    socket.write(`GET /readyz HTTP/1.1\r\nHost: ${node.name}\r\nConnection: close\r\n\r\n`)
    let response = ''
    socket.on('data', (chunk: Buffer) => (response += chunk.toString('latin1')))
    socket.on('error', (error) => (response ||= error.message))
    this.#cluster.clock.setTimer(1000, () => socket.destroy())
    return new Promise((resolve) => socket.once('close', () => resolve(response.startsWith(OK))))
  }

  /** @throws HistoryError unless the response is 200 */
  async get(node: Node, path: string): Promise<void> {
    const { process, phase, drains } = node
    // A member that stops closes its client URLs first.
    const socket = this.#dial(
      node,
      phase === 'draining' || this.#cluster.random.chance(0.5) ? METRICS_PORT : 2379,
    )
    let head = ''
    socket.on('error', (error) => (head ||= error.message))
    socket.on('data', (chunk: Buffer) => {
      if (head === OK) return
      head += chunk.toString('latin1', 0, OK.length - head.length)
      if (head === OK) this.responses.push(`${path} while ${node.phase}`)
    })
    socket.write(`GET ${path} HTTP/1.1\r\nHost: ${node.name}\r\nConnection: close\r\n\r\n`)
    for (let step = 0; step < STEPS_MAX && !socket.destroyed; step++) await process!.clock.sleep(STEP_MS)
    // Draining closes the connections that the member had accepted.
    const wasClosed =
      socket.destroyed && !/^HTTP\S+ [^2]/.test(head) && (phase === 'draining' || node.drains > drains)
    if (head !== OK && !wasClosed)
      throw new HistoryError(`${node.name} gives "${head}" for ${path} while ${phase}, then ${node.phase}`)
  }
}
