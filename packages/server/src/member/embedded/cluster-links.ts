import type { Socket } from 'node:net'
import type { ServerConfig } from '../../common/config/index.ts'
import type { MemberNetwork } from '../lifecycle/serve-member.ts'
import type { MemberParts } from '../parts.ts'

interface Link {
  readonly from: number
  readonly to: number
}

/**
 * The peer connections of an in-process cluster, which tests can partition. Members also exchange their peer URLs
 * here: they bind to port 0, so the initial cluster is known only after all of them are listening.
 */
export class ClusterLinks {
  readonly #peerUrls: (readonly string[] | undefined)[]
  readonly #links = new Map<Socket, Link>()
  /**
   * Members that have opened their storage. The connections of any other member are cut: it is probing for an
   * existing cluster, and would wait for peers that cannot respond yet.
   */
  readonly #opened = new Set<number>()
  readonly #abort = new AbortController()
  readonly #complete: Promise<void>
  #allBound: () => void = () => undefined
  #groups: readonly (readonly number[])[] = []

  /** @param count the number of members, which are identified by their index */
  constructor(count: number) {
    this.#peerUrls = Array.from({ length: count }, () => undefined)
    this.#complete = new Promise((resolve, reject) => {
      this.#allBound = resolve
      this.aborted.addEventListener('abort', () => reject(this.aborted.reason as Error))
    })
    this.#complete.catch(() => undefined) // not every member awaits it
  }

  /** Aborts if a member fails to start, so that the others stop waiting for it. */
  get aborted(): AbortSignal {
    return this.#abort.signal
  }

  /** Aborts the start of all members and rethrows `error`. */
  failStart(error: unknown): never {
    this.#abort.abort(error)
    throw error
  }

  /** A member's peer URLs; undefined before its first start. */
  urlsOf(index: number): readonly string[] | undefined {
    return this.#peerUrls[index]
  }

  /** The network hooks of one member. */
  networkOf(index: number): MemberNetwork {
    return {
      complete: (config) => this.#completed(index, config),
      opened: ({ parts }) => {
        // After a restart, the cluster may already have a leader.
        if (index === 0 && !parts.storage.isRestart) parts.tasks.track(campaignWhenConnected(parts))
        this.#opened.add(index)
      },
      dialled: (socket, url) => {
        const to = this.#peerUrls.findIndex((urls) => urls?.includes(url))
        this.#links.set(socket, { from: index, to })
        socket.once('close', () => this.#links.delete(socket))
        // Deferred until the dialler has attached its error listener.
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
 * Starts an election as soon as a member of a new cluster is connected to all others. No leader can exist yet, so
 * waiting for an election timeout would only slow down the test.
 */
async function campaignWhenConnected(parts: MemberParts): Promise<void> {
  const { memberId, cluster, transport, raft, loop, clock, tasks } = parts
  const isReached = (id: bigint): boolean => id === memberId || transport.activeSinceMs(id) !== undefined
  const isConnected = (): boolean => {
    const members = cluster.members()
    return members.length > 0 && members.every(({ id }) => isReached(id))
  }
  while (!isConnected()) if (!(await clock.sleep(POLL_MS, tasks.signal))) return
  if (loop.leader !== 0n) return
  raft.campaign()
  loop.wake()
}
