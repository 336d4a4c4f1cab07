import { type Server, createServer } from 'node:http'
import { type Socket, createServer as createTcpServer } from 'node:net'
import type { DatabaseExport } from '@etcd-ts/backend'
import { systemClock } from '@etcd-ts/platform'
import { type Message, type MessageType, newMessage } from '@etcd-ts/raft'
import { type Scope, freeAfter } from '@etcd-ts/testkit'
import { type Logger, silentLogger } from '../../../common/log/index.ts'
import { sendNotFound } from '../../../api/http/responses.ts'
import { Removal } from '../../../consensus/membership/removal.ts'
import { createMetrics } from '../../../common/metrics/index.ts'
import { Tasks } from '../../../consensus/raft/tasks.ts'
import { HttpPeerTransport, type HttpPeerTransportOptions } from '../http-peer-transport.ts'
import { failingBarrier } from '../../../common/log/testing/failing-barrier.ts'

/** Lets a test wait for a condition that another event makes true. */
export class Signal {
  #waiting: (() => void)[] = []

  notify(): void {
    for (const wake of this.#waiting.splice(0)) wake()
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.#waiting.push(resolve))
  }
}

/** Transport options. The cluster has no members. */
export interface TestMemberOptions extends Partial<Omit<HttpPeerTransportOptions, 'cluster'>> {
  readonly clusterId?: bigint
}

/** A transport on its own listener, with a stand-in member that only records what it receives. */
export class TestMember {
  readonly received: Message[] = []
  readonly unreachable: bigint[] = []
  readonly gone: bigint[] = []
  readonly snapshotReports: [id: bigint, isDelivered: boolean][] = []
  readonly snapshots: { message: Message; bytes: Buffer }[] = []
  readonly removedIds = new Set<bigint>()
  readonly logged: string[] = []
  readonly metrics = createMetrics()
  readonly changed = new Signal()
  removed = 0
  /** Overrides how an incoming snapshot is consumed. */
  takeSnapshot: ((database: AsyncIterable<Uint8Array>) => Promise<void>) | undefined
  readonly url: string
  readonly transport: HttpPeerTransport
  readonly server: Server
  readonly sockets = new Set<Socket>()

  private constructor(server: Server, url: string, { clusterId = 0xabcn, ...options }: TestMemberOptions) {
    this.server = server
    this.url = url
    const told = (): void => this.changed.notify()
    const { memberId = 1n, clock = systemClock } = options
    this.transport = new HttpPeerTransport({
      memberId,
      cluster: { id: clusterId, isRemoved: (id) => this.removedIds.has(id) },
      serverVersion: '3.5.33',
      minClusterVersion: '3.0.0',
      advertisePeerUrls: [url],
      electionTimeoutMs: 1000,
      barrier: options.barrier ?? failingBarrier,
      clock,
      logger: this.#logger(),
      metrics: this.metrics,
      loop: {
        receive: (message) => {
          this.received.push(message)
          told()
        },
        reportUnreachable: (id) => {
          this.unreachable.push(id)
          told()
        },
        reportGone: (id) => {
          this.gone.push(id)
          told()
        },
      },
      snapshotInbox: {
        receive: async (message, database) => {
          if (this.takeSnapshot !== undefined) return this.takeSnapshot(database)
          const chunks: Uint8Array[] = []
          for await (const chunk of database) chunks.push(Buffer.from(chunk))
          this.snapshots.push({ message, bytes: Buffer.concat(chunks) })
        },
      },
      peerReleases: { connected: () => undefined },
      removal: new Removal({
        memberId,
        clock,
        logger: this.#logger(),
        tasks: new Tasks(clock, () => undefined),
        removed: () => {
          this.removed++
          told()
        },
      }),
      ...options,
    })
  }

  /** Sends a snapshot and records the outcome. */
  sendSnapshot(message: Message, database: DatabaseExport): void {
    void this.transport.sendSnapshot(message, database).then((isDelivered) => {
      this.snapshotReports.push([message.to, isDelivered])
      this.changed.notify()
    })
  }

  /** Listens on a free port until `scope` ends. */
  static async start(
    scope: Scope,
    memberId: bigint,
    options: TestMemberOptions = {},
    port = 0,
  ): Promise<TestMember> {
    const server = createServer({ requestTimeout: 0 })
    const url = await listen(server, port)
    const member = new TestMember(server, url, { memberId, ...options })
    server.on('connection', (socket) => {
      member.sockets.add(socket)
      socket.once('close', () => member.sockets.delete(socket))
    })
    server.on('request', (request, response) => {
      if (!member.transport.handle(request, response)) sendNotFound(response)
    })
    freeAfter(scope, () => member.stop())
    return member
  }

  async stop(): Promise<void> {
    await this.transport.stop()
    this.server.closeAllConnections()
    this.server.close()
  }

  /** Resolves once `text` has been logged `times` times. */
  async untilLogged(text: string, times = 1): Promise<void> {
    await this.changed.until(() => this.logged.filter((line) => line.includes(text)).length >= times)
  }

  #logger(): Logger {
    const write = (message: string, fields?: Readonly<Record<string, unknown>>): void => {
      const { error } = fields ?? {}
      this.logged.push(`${message} ${JSON.stringify(fields)} ${error instanceof Error ? error.message : ''}`)
      this.changed.notify()
    }
    const logger: Logger = {
      ...silentLogger,
      info: write,
      warn: write,
      error: write,
      debug: write,
      child: () => logger,
    }
    return logger
  }
}

/** Starts two peers and waits for all four streams between them. */
export async function startPair(
  scope: Scope,
  options: TestMemberOptions = {},
): Promise<readonly [TestMember, TestMember]> {
  const a = await TestMember.start(scope, 1n, options)
  const b = await TestMember.start(scope, 2n, options)
  a.transport.addPeer(2n, [b.url])
  b.transport.addPeer(1n, [a.url])
  await Promise.all([a, b].map((member) => member.untilLogged('established TCP streaming connection', 4)))
  return [a, b]
}

/** Listens on the loopback interface. @returns the URL */
export async function listen(
  server: { listen(port: number, host: string, then: () => void): unknown; address(): unknown },
  port = 0,
): Promise<string> {
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve))
  const address = server.address()
  const bound = typeof address === 'object' && address !== null && 'port' in address ? address.port : 0
  return `http://127.0.0.1:${String(bound)}`
}

/** A raw TCP server, for responses that no correct member sends. */
export async function serveRaw(
  scope: Scope,
  onConnection: (socket: Socket) => void,
  port = 0,
): Promise<string> {
  const sockets = new Set<Socket>()
  const server = createTcpServer((socket) => {
    sockets.add(socket)
    socket.on('error', () => socket.destroy())
    socket.on('close', () => sockets.delete(socket))
    onConnection(socket)
  })
  freeAfter(scope, () => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return listen(server, port)
}

export function messageFrom(from: bigint, to: bigint, type: MessageType, index = 0): Message {
  const message = newMessage(type, to)
  message.from = from
  message.index = index
  message.term = 1
  return message
}
