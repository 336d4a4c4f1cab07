/**
 * Passes Raft messages, snapshots and HTTP requests between simulated members as objects. Unlike `WireNetwork`, it loses,
 * duplicates and reorders single messages, and a healed link works immediately, so a history needs only a second of faults.
 */
import { IncomingMessage, ServerResponse } from 'node:http'
import { Socket } from 'node:net'
import type { Clock } from '@etcd-ts/platform'
import { type Message, MessageType } from '@etcd-ts/raft'
import { Counters, type MemberPorts, type PeerHandler, type ServerConfig, Supervisor } from '@etcd-ts/server'
import { type LinkOptions, type SeededRandom, SimNetwork, type SimProcess } from '@etcd-ts/testkit'
import { alone } from './alone.ts'
import type { ClusterNetwork, Started } from './cluster-network.ts'
import type { Node } from './sim-node.ts'

type TransportOptions = Parameters<MemberPorts['openTransport']>[0]
type PeerTransport = ReturnType<MemberPorts['openTransport']>
type SnapshotBody = Parameters<PeerTransport['sendSnapshot']>[1]
type PeerHttp = MemberPorts['peerHttp']
type PeerRequest = Parameters<PeerHttp['request']>[0]
type PeerResponse = Awaited<ReturnType<PeerHttp['request']>>

/** How often a member probes which peers are reachable. */
const PROBE_MS = 100
/** How often the two ends of a transfer or request check that the other is still alive. */
const WATCH_MS = 20

interface Packet {
  readonly clusterId: bigint
  readonly fromId: bigint
  readonly toId: bigint
  readonly message: Message
}

/** A process as its peers see it on the network. */
interface Station {
  readonly address: string
  readonly process: SimProcess
  transport: SimPeerTransport | undefined
  member: WaitingMember | undefined
}

/**
 * Connects processes by their peer URLs. A member is reachable while its process is alive and its links are not cut.
 * Messages in flight are lost when either process dies.
 */
export class SimPeerNetwork implements ClusterNetwork {
  readonly clock: Clock
  readonly random: SeededRandom
  readonly #links: SimNetwork<Packet>
  readonly #stations = new Map<string, Station>()
  /** The numbers of completed and failed database transfers. */
  readonly transfers = { whole: 0, broken: 0 }
  /** The maximum delay between two chunks of a database. */
  pieceDelayMsMax = 20

  constructor(clock: Clock, random: SeededRandom) {
    this.clock = clock
    this.random = random
    this.#links = new SimNetwork(clock, random.fork())
  }

  setLinks(options: Partial<LinkOptions>): void {
    this.#links.setDefault(options)
  }

  cut(from: string, to: string): void {
    this.#links.cut(from, to)
  }

  partition(one: readonly string[], other: readonly string[]): void {
    this.#links.partition(one, other)
  }

  heal(): void {
    this.#links.heal()
  }

  /** Whether traffic from one address currently reaches the other. */
  reaches(from: string, to: string): boolean {
    return this.#links.isAttached(to) && !this.#links.isCut(from, to)
  }

  /** Whether the host `to` refuses the connection because no process is listening. */
  refuses(from: string, to: string): boolean {
    return !this.#links.isAttached(to) && !this.#links.isCut(from, to) && !this.#links.isCut(to, from)
  }

  async start(
    node: Node,
    config: ServerConfig,
    complete: Parameters<ClusterNetwork['start']>[2],
  ): Promise<Started> {
    const [address, process] = [node.address, node.process!]
    const station: Station = { address, process, transport: undefined, member: undefined }
    this.#stations.set(address, station)
    this.#links.attach(address, (packet, from) =>
      process.whenAwake(() => station.transport?.arrived(packet, from)),
    )
    process.onDeath(() => {
      this.#links.detach(address)
      this.#stations.delete(address)
    })
    const supervisor = new Supervisor(
      config,
      complete({
        metrics: new Counters(false),
        connect: alone.connect,
        frontend: {
          ...alone.frontend,
          serve: ({ member }) => (station.member = member),
          servePeers: (handlePeerRequest) => (station.member = { handlePeerRequest }),
        },
        openTransport: (options) => (station.transport = new SimPeerTransport(this, station, options)),
        peerHttp: { request: (request) => this.#request(station, request) },
      }),
    )
    return { supervisor, stopped: supervisor.run() }
  }

  station(address: string): Station | undefined {
    return this.#stations.get(address)
  }

  send(from: string, to: string, packet: Packet): void {
    // Raft assumes that a proposal is delivered at most once, and no transport retransmits.
    this.#links.send(from, to, packet, packet.message.type === MessageType.MsgProp)
  }

  async #request({ address, process }: Station, request: PeerRequest): Promise<PeerResponse> {
    const { host, pathname, search } = new URL(request.url)
    const giveUpMs = process.clock.monotonicMs() + request.timeoutMs
    const pause = (): Promise<boolean> => process.clock.sleep(this.random.below(WATCH_MS))
    await pause()
    const answering = this.#stations.get(host)
    if (answering?.member === undefined || !this.reaches(address, host)) {
      throw new Error(`${host} is not reached`)
    }
    const { member } = answering
    let response: PeerResponse | undefined
    answering.process.whenAwake(() => {
      void answer(member, request, `${pathname}${search}`).then((value) => {
        response = value
      })
    })
    while (process.clock.monotonicMs() < giveUpMs) {
      await pause()
      if (this.#stations.get(host) !== answering) throw new Error(`${host} has gone`)
      if (response !== undefined && this.reaches(host, address)) return response
    }
    throw new Error(`${host} did not answer in time`)
  }
}

interface Peer {
  readonly address: string
  activeSinceMs: number | undefined
}

class SimPeerTransport implements PeerTransport {
  readonly largeReads = 0
  readonly #network: SimPeerNetwork
  readonly #station: Station
  readonly #options: TransportOptions
  readonly #peers = new Map<bigint, Peer>()
  #isStopped = false

  constructor(network: SimPeerNetwork, station: Station, options: TransportOptions) {
    this.#network = network
    this.#station = station
    this.#options = options
    void this.#probe()
  }

  get memberId(): bigint {
    return this.#options.memberId
  }

  addPeer(id: bigint, peerUrls: readonly string[]): void {
    if (!this.#peers.has(id)) this.updatePeer(id, peerUrls)
  }

  addRemote(id: bigint, peerUrls: readonly string[]): void {
    this.addPeer(id, peerUrls)
  }

  updatePeer(id: bigint, peerUrls: readonly string[]): void {
    this.#peers.set(id, { address: new URL(peerUrls[0] ?? '').host, activeSinceMs: undefined })
  }

  removePeer(id: bigint): void {
    this.#peers.delete(id)
  }

  removeAllPeers(): void {
    this.#peers.clear()
  }

  activeSinceMs(id: bigint): number | undefined {
    return this.#peers.get(id)?.activeSinceMs
  }

  postedProposal(): undefined {
    return undefined
  }

  isCongested(): boolean {
    return false
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return Promise.resolve()
  }

  /** Raft messages bypass HTTP in the simulation. */
  handle(): boolean {
    return false
  }

  get isOver(): boolean {
    return this.#isStopped || !this.#station.process.isAlive
  }

  async #probe(): Promise<void> {
    const { clock } = this.#station.process
    while (!this.isOver) {
      for (const [id, peer] of this.#peers) {
        const there = this.#network.station(peer.address)
        const isReplaced = there?.member !== undefined && there.transport?.memberId !== id
        if (isReplaced || !this.#isConnected(peer.address)) peer.activeSinceMs = undefined
        else peer.activeSinceMs ??= clock.monotonicMs()
        if (this.#network.refuses(this.#station.address, peer.address)) this.#options.loop.reportGone(id)
      }
      await clock.sleep(PROBE_MS)
    }
  }

  #isConnected(address: string): boolean {
    const own = this.#station.address
    return this.#network.reaches(own, address) && this.#network.reaches(address, own)
  }

  send(messages: readonly Message[]): void {
    for (const message of messages) this.#send(message)
  }

  #send(message: Message): void {
    const { memberId, cluster, loop } = this.#options
    const peer = this.#peers.get(message.to)
    if (peer === undefined || this.#isStopped) return
    if (message.type === MessageType.MsgSnap) throw new Error('a snapshot has a way of its own')
    const own = this.#station.address
    if (!this.#network.reaches(own, peer.address)) {
      this.#station.process.clock.soon(() => loop.reportUnreachable(message.to))
      return
    }
    this.#network.send(own, peer.address, {
      clusterId: cluster.id,
      fromId: memberId,
      toId: message.to,
      message: copyOf(message),
    })
  }

  arrived({ clusterId, fromId, toId, message }: Packet, from: string): void {
    const { memberId, cluster, loop } = this.#options
    if (this.isOver || clusterId !== cluster.id || toId !== memberId) return
    if (cluster.isRemoved(fromId)) {
      this.#network.station(from)?.transport?.toldOfRemoval(memberId, fromId)
      return
    }
    // A real peer sends its URLs in the headers of every request.
    this.addRemote(fromId, [`http://${from}`])
    // Copy, so that a duplicate is a distinct object, as it would be after decoding.
    loop.receive(copyOf(message))
  }

  /** Handles a peer's reply to a message from `memberId`, saying that this member has been removed. */
  toldOfRemoval(byId: bigint, memberId: bigint): void {
    if (!this.isOver && memberId === this.memberId) this.#options.removal.reportedBy(byId)
  }

  async sendSnapshot(message: Message, database: SnapshotBody): Promise<boolean> {
    const { transfers } = this.#network
    try {
      await this.#transfer(copyOf(message), database)
      transfers.whole++
      return true
    } catch {
      transfers.broken++
      return false // either end has died, or the link is cut
    }
  }

  /** @throws if either end has died or rejects the transfer, or the link is cut */
  async #transfer(message: Message, database: SnapshotBody): Promise<void> {
    const { clock, random, pieceDelayMsMax } = this.#network
    const pieces = new Pieces()
    try {
      await clock.sleep(random.below(pieceDelayMsMax))
      const address = this.#peers.get(message.to)?.address ?? ''
      const target = this.#network.station(address)
      const receiver = target?.transport
      if (receiver?.memberId !== message.to) throw new Error(`${address} is not there`)
      const isHere = (): boolean =>
        !this.isOver && !receiver.isOver && this.#isConnected(address) && this.#peers.has(message.to)
      if (!isHere()) throw new Error(`${address} is not reached`)
      let outcome: { readonly error?: unknown } | undefined
      receiver.#options.snapshotInbox.receive(message, pieces, database.format).then(
        () => (outcome = {}),
        (error: unknown) => (outcome = { error }),
      )
      let sizeBytes = 0
      for await (const piece of database.chunks()) {
        await clock.sleep(random.below(pieceDelayMsMax))
        if (!isHere()) throw new Error('the connection broke')
        sizeBytes += piece.length
        pieces.push(piece.slice())
      }
      if (sizeBytes !== database.sizeBytes)
        throw new Error('the database is not of the size that it was to have')
      pieces.end()
      while (outcome === undefined) {
        await clock.sleep(WATCH_MS)
        if (!isHere()) throw new Error('the connection broke')
      }
      if ('error' in outcome) throw outcome.error
    } catch (error) {
      pieces.break(error)
      throw error
    } finally {
      database.close()
    }
  }
}

/** A body that arrives in chunks. */
class Pieces implements AsyncIterable<Uint8Array> {
  readonly #pieces: Uint8Array[] = []
  #isWhole = false
  #error: unknown
  #wake: (() => void) | undefined

  push(piece: Uint8Array): void {
    this.#pieces.push(piece)
    this.#wake?.()
  }

  end(): void {
    this.#isWhole = true
    this.#wake?.()
  }

  break(error: unknown): void {
    this.#error = error
    this.#wake?.()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    for (;;) {
      if (this.#error !== undefined) throw this.#error
      const piece = this.#pieces.shift()
      if (piece !== undefined) {
        yield piece
      } else if (this.#isWhole) {
        return
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
      }
    }
  }
}

/** Sends a peer HTTP request to a member. */
function answer(member: WaitingMember, asked: PeerRequest, target: string): Promise<PeerResponse> {
  const request = new IncomingMessage(new Socket())
  request.method = asked.method ?? 'GET'
  request.url = target
  for (const [name, value] of Object.entries(asked.headers ?? {})) request.headers[name.toLowerCase()] = value
  if (asked.body !== undefined) request.push(asked.body)
  request.push(null)
  return new Promise((resolve) => {
    const response = new CapturedResponse(request, resolve)
    if (member.handlePeerRequest(request, response)) return
    response.statusCode = 404
    response.end('404 page not found\n')
  })
}

/** A response that is captured in memory instead of being written to a socket. */
class CapturedResponse extends ServerResponse {
  readonly #pieces: Uint8Array[] = []
  readonly #ended: (response: PeerResponse) => void

  constructor(request: IncomingMessage, ended: (response: PeerResponse) => void) {
    super(request)
    this.#ended = ended
  }

  override write(piece: unknown): boolean {
    if (typeof piece === 'string' || piece instanceof Uint8Array) this.#pieces.push(Buffer.from(piece))
    return true
  }

  override end(body?: unknown): this {
    this.write(body)
    const headers: Record<string, string | undefined> = {}
    for (const name of this.getHeaderNames()) headers[name] = String(this.getHeader(name))
    this.#ended({
      status: this.statusCode,
      headers,
      body: Buffer.concat(this.#pieces),
    })
    return this
  }
}

function copyOf(message: Message): Message {
  return { ...message, entries: message.entries.map((entry) => ({ ...entry })) }
}

interface WaitingMember {
  readonly handlePeerRequest: PeerHandler
}
