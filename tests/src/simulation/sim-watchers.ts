/** Clients that watch keys of a simulated cluster. */
import { etcdserverpb } from '@etcd-ts/api'
import {
  HistoryError,
  type LogHistory,
  type SeededRandom,
  type WatchAnswer,
  type WatchAsk,
  type WatchLife,
  WatchTruth,
  askForProgress,
  checkWatches,
  isProgress,
  show,
  watchAnswer,
  watchCancel,
  watchCreate,
} from '@etcd-ts/testkit'
import type { OpenStream } from './running-member.ts'
import type { SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

const { Watch } = etcdserverpb.WatchService

const SPANS = [
  { key: '\0', rangeEnd: '\0' },
  { key: 'a' },
  { key: 'b' },
  { key: 'a', rangeEnd: 'b' },
  { key: 'b', rangeEnd: 'c' },
  { key: 'c', rangeEnd: '\0' },
] as const

/** One watcher on a stream of its own. */
class Watcher implements WatchLife {
  readonly node: Node
  readonly ask: WatchAsk
  readonly answers: WatchAnswer[] = []
  readonly stream: OpenStream | undefined
  cancelAskedMs: number | undefined
  isOpen = true

  constructor(cluster: SimCluster, node: Node, ask: WatchAsk) {
    this.node = node
    this.ask = ask
    const snapshots = node.snapshotSteps
    const receive = (message: Uint8Array): void => {
      const answer = {
        ...watchAnswer(Watch.response.decode(message)),
        receivedMs: cluster.clock.monotonicMs(),
      }
      this.answers.push(answer)
      if (answer.canceled) this.isOpen = false
      if (answer.compactRevision > 0 && ask.startRevision === 0 && node.snapshotSteps === snapshots) {
        const fault = `a synced watcher on ${node.name}, whose client reads, is cancelled by the compaction at`
        cluster.fail(new HistoryError(`${fault} ${answer.compactRevision}: ${show(ask)}`))
      }
    }
    this.stream = node.running?.open(Watch.path, receive, () => (this.isOpen = false))
    this.stream?.send(Watch.request.encode(watchCreate(ask)))
  }

  /** The first revision that it has not received. Undefined until the watcher is created. */
  get next(): number | undefined {
    const [created] = this.answers
    const last = this.answers.findLast((answer) => answer.events.length > 0 || isProgress(answer))
    if (last !== undefined) return (last.events.at(-1)?.kv.modRevision ?? last.revision) + 1
    return created && (this.ask.startRevision || created.revision + 1)
  }
}

export class SimWatchers {
  readonly #cluster: SimCluster
  readonly #history: LogHistory
  readonly #random: SeededRandom
  readonly #watchers: Watcher[] = []

  constructor(cluster: SimCluster, history: LogHistory) {
    this.#cluster = cluster
    this.#history = history
    this.#random = cluster.random.fork()
  }

  /** Creates a watcher on `node`, or does something with one that is open. */
  act(node: Node): void {
    const random = this.#random
    const { clock } = this.#cluster
    const open = this.#watchers.filter(({ isOpen, answers }) => isOpen && answers.length > 0)
    if (open.length === 0 || random.chance(open.length < 5 ? 0.8 : 0.1)) {
      this.#watchers.push(new Watcher(this.#cluster, node, this.#ask()))
      return
    }
    const watcher = random.pick(open)
    const { stream } = watcher
    switch (random.below(4)) {
      case 0:
        watcher.cancelAskedMs ??= clock.monotonicMs()
        stream?.send(Watch.request.encode(watchCancel(0n)))
        break
      case 1:
        stream?.pause(true)
        clock.setTimer(random.below(300), () => stream?.pause(false))
        break
      default:
        stream?.send(Watch.request.encode(askForProgress))
    }
  }

  #ask(): WatchAsk {
    const random = this.#random
    const { revision } = this.#history.state
    return {
      ...random.pick(SPANS),
      startRevision: random.chance(0.6) ? 0 : Math.max(1, revision + random.between(-20, 3)),
      prevKv: random.chance(0.4),
      noPut: random.chance(0.1),
      noDelete: random.chance(0.1),
    }
  }

  /**
   * Waits until the watchers on `nodes` have caught up, and checks what each received.
   * @returns the events
   */
  async check(nodes: readonly Node[]): Promise<number> {
    const { log } = this.#history
    const truthSoFar = new WatchTruth(log.revisions)
    const isServed = ({ isOpen, node, ask, next }: Watcher): boolean =>
      !isOpen || !nodes.includes(node) || (next !== undefined && !truthSoFar.hasMoreFor(ask, next))
    await this.#cluster.until('the last event of each watcher', () => this.#watchers.every(isServed))
    const compactions = log.steps.flatMap(({ call, answer, appliedMs }) =>
      call.kind === 'compact' && answer.kind !== 'error'
        ? { revision: Number(call.revision), calledMs: appliedMs }
        : [],
    )
    const histories = this.#watchers.map((watcher) => ({
      name: `a watch on ${watcher.node.name}`,
      lives: [watcher],
    }))
    return checkWatches(histories, new WatchTruth(log.revisions), { compactions }).events
  }
}
