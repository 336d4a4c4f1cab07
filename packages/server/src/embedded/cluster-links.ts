import type { Socket } from 'node:net'
import type { ServerConfig } from '../config/index.ts'
import type { MemberNetwork } from '../frontend/serve-member.ts'
import type { MemberParts } from '../member/parts.ts'

interface Link {
  readonly from: number
  readonly to: number
}

/**
 * The connections between the members of a cluster in one process, which can be cut. Members find each other here, too: their
 * ports are free ones, so that nobody knows the cluster before all of them are bound.
 */
export class ClusterLinks {
  readonly #peerUrls: (readonly string[] | undefined)[]
  readonly #links = new Map<Socket, Link>()
  /** Before, a member asks whether its cluster is an old one. Nobody could answer, and it would wait. */
  readonly #opened = new Set<number>()
  readonly #abort = new AbortController()
  readonly #complete: Promise<void>
  #allBound: () => void = () => undefined
  #groups: readonly (readonly number[])[] = []

  /** @param count members, which are known by their places from 0 on */
  constructor(count: number) {
    this.#peerUrls = Array.from({ length: count }, () => undefined)
    this.#complete = new Promise((resolve, reject) => {
      this.#allBound = resolve
      this.aborted.addEventListener('abort', () => reject(this.aborted.reason as Error))
    })
    this.#complete.catch(() => undefined) // a member that does not wait for the others need not know
  }

  /** Aborts when a member could not be started, so that the others do not wait for it. */
  get aborted(): AbortSignal {
    return this.#abort.signal
  }

  /** @throws `error` */
  giveUp(error: unknown): never {
    this.#abort.abort(error)
    throw error
  }

  /** Where a member listens for the others; undefined before its first start. */
  urlsOf(index: number): readonly string[] | undefined {
    return this.#peerUrls[index]
  }

  /** The network as one of the members sees it. */
  networkOf(index: number): MemberNetwork {
    return {
      complete: (config) => this.#completed(index, config),
      opened: ({ parts }) => {
        // When they start again, there may be a leader.
        if (index === 0 && !parts.storage.isRestart) parts.tasks.track(campaignWhenConnected(parts))
        this.#opened.add(index)
      },
      dialled: (socket, url) => {
        const to = this.#peerUrls.findIndex((urls) => urls?.includes(url))
        this.#links.set(socket, { from: index, to })
        socket.once('close', () => this.#links.delete(socket))
        // Whoever has dialled listens for errors from then on.
        process.nextTick(() => this.#cut())
      },
    }
  }

  /** Cuts the connections between members of different groups. */
  partition(groups: readonly (readonly number[])[]): void {
    this.#groups = groups
    this.#cut()
  }

  heal(): void {
    this.#groups = []
  }

  async #completed(index: number, config: ServerConfig): Promise<ServerConfig> {
    this.#peerUrls[index] = config.advertisePeerUrls.map(({ text }) => text)
    if (!this.#peerUrls.includes(undefined)) this.#allBound()
    await this.#complete
    const initialCluster = this.#peerUrls.flatMap((urls, i) => urls!.map((url) => `m${i}=${url}`)).join(',')
    return { ...config, initialCluster }
  }

  #cut(): void {
    for (const [socket, link] of this.#links)
      if (this.#isCut(link)) socket.destroy(new Error('the connection between the members is cut'))
  }

  #isCut({ from, to }: Link): boolean {
    if (!this.#opened.has(from)) return true
    const groupOf = (index: number): readonly number[] | undefined =>
      this.#groups.find((group) => group.includes(index))
    const [one, other] = [groupOf(from), groupOf(to)]
    return one !== undefined && other !== undefined && one !== other
  }
}

const POLL_MS = 2

/**
 * Lets a member of a new cluster stand for election as soon as it has reached the others. Otherwise all wait for an election
 * timeout, because there might be a leader: here it is known that there is none.
 */
async function campaignWhenConnected(parts: MemberParts): Promise<void> {
  const { memberId, cluster, transport, node, loop, clock, tasks } = parts
  const isReached = (id: bigint): boolean => id === memberId || transport.activeSinceMs(id) !== undefined
  const isConnected = (): boolean => {
    const members = cluster.members()
    return members.length > 0 && members.every(({ id }) => isReached(id))
  }
  while (!isConnected()) if (!(await clock.sleep(POLL_MS, tasks.signal))) return
  if (loop.leader !== 0n) return
  node.campaign()
  loop.wake()
}
