/** The network between a simulated client and the members. */
import { etcdserverpb } from '@etcd-ts/api'
import type { Clock, Timer } from '@etcd-ts/client'
import {
  type CallOptions,
  Code,
  GrpcError,
  type StreamListener,
  type Transport,
  type TransportStream,
} from '@etcd-ts/grpc'
import { LocalTransport } from '@etcd-ts/server'
import type { SeededRandom, SimProcess } from '@etcd-ts/testkit'
import type { SimCluster } from '../sim-cluster.ts'
import type { Node } from '../sim-node.ts'

const { Watch } = etcdserverpb.WatchService

const LATENCY_MS_MAX = 3
const REDIAL_MS = 100
/** A member counts as silent if it is so at two checks in a row. */
const HEALTH_CHECK_MS = 750

/** One direction of a connection. It delivers in order, and only while the receiver is running. */
class Pipe {
  /** Nothing that is sent arrives before this time. */
  silentUntilMs = 0
  /** Whatever is sent from now on is lost. */
  isBroken = false
  readonly #clock: Clock
  readonly #random: SeededRandom
  readonly #receiver: SimProcess
  readonly #inFlight: (() => void)[] = []
  #lastArrivalMs = 0

  constructor(clock: Clock, random: SeededRandom, receiver: SimProcess) {
    this.#clock = clock
    this.#random = random
    this.#receiver = receiver
  }

  send(arrive: () => void): void {
    if (this.isBroken) return
    const nowMs = this.#clock.monotonicMs()
    const earliestMs = nowMs + this.#random.between(1, LATENCY_MS_MAX)
    this.#lastArrivalMs = Math.max(earliestMs, this.#lastArrivalMs, this.silentUntilMs)
    this.#inFlight.push(arrive)
    this.#clock.setTimer(this.#lastArrivalMs - nowMs, () => {
      this.#receiver.whenAwake(() => this.#inFlight.shift()!())
    })
  }
}

interface Connection {
  readonly node: Node
  readonly member: LocalTransport
  readonly toMember: Pipe
  readonly toClient: Pipe
}

/** The client's side of a call. */
interface Call {
  /** Undefined until a member is reachable. */
  connection: Connection | undefined
  /** Ends the call at the client at once, and at the member when the news arrives. Later calls have no effect. */
  readonly end: (error: GrpcError | undefined) => void
  /** Runs `arrive` at the client after the network's delay, unless the call has ended by then. */
  readonly reply: (arrive: () => void) => void
}

/**
 * Balances calls round-robin over one connection to each member, as the client's sockets do. A paused member or a
 * silent connection responds to nothing, and a request may be applied long after its caller has given up. Calls that
 * are `movable` leave a silent member.
 */
export class SimTransport implements Transport {
  /** The number of coming responses to writes that are replaced by a broken connection. */
  responsesToLose = 0
  /** The number of watchers that a member has cancelled because of a compaction. */
  compactedWatchers = 0
  readonly #cluster: SimCluster
  readonly #process: SimProcess
  readonly #clock: Clock
  readonly #random: SeededRandom
  readonly #connections = new Map<Node, Connection>()
  readonly #calls = new Set<Call>()
  readonly #silentUntilMs = new Map<Node, number>()
  readonly #avoided = new Set<Node>()
  #next = 0
  #isClosed = false

  /** @param clock the client's */
  constructor(cluster: SimCluster, process: SimProcess, clock: Clock) {
    this.#cluster = cluster
    this.#process = process
    this.#clock = clock
    this.#random = cluster.random.fork()
    process.onDeath(() => {
      for (const { toMember, member } of this.#connections.values()) toMember.send(() => member.close())
    })
  }

  unary(path: string, request: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.#start(options, reject, (call, connection, remote) => {
        const respond = (response: Uint8Array): void => {
          if (this.responsesToLose > 0 && /Put|Txn|Delete|Grant|Revoke/.test(path)) {
            this.responsesToLose--
            this.#break(connection)
          } else {
            resolve(response)
            call.end(undefined)
          }
        }
        this.#send(connection, () => {
          connection.member.unary(path, request, remote).then(
            (response) => call.reply(() => respond(response)),
            (error: GrpcError) => call.reply(() => call.end(error)),
          )
        })
      })
    })
  }

  stream(path: string, listener: StreamListener, options: CallOptions = {}): Promise<TransportStream> {
    return new Promise((resolve, reject) => {
      let onEnd: StreamListener['onEnd'] = reject
      this.#start(
        options,
        (error) => onEnd(error),
        (call, connection, remote) => {
          onEnd = (error) => listener.onEnd(error)
          const relay: StreamListener = {
            onMessage: (message) => {
              if (path === Watch.path && Watch.response.decode(message).compactRevision > 0)
                this.compactedWatchers++
              const copy = new Uint8Array(message)
              call.reply(() => listener.onMessage(copy))
            },
            onDrain: () => undefined,
            onEnd: (error) => call.reply(() => call.end(error)),
          }
          let opened: Promise<TransportStream>
          const atMember = (work: (stream: TransportStream) => unknown): void => {
            // The stream fails to open only on a connection that is already broken.
            this.#send(connection, () => void opened.then(work, () => undefined))
          }
          this.#send(connection, () => {
            opened = connection.member.stream(path, relay, remote)
            opened.catch(() => undefined)
          })
          resolve({
            write: (message) => {
              atMember((stream) => stream.write(message))
              return true
            },
            halfClose: () => atMember((stream) => stream.halfClose()),
            pause: (paused) => atMember((stream) => stream.pause(paused)),
            cancel: () => call.end(new GrpcError(Code.Cancelled, 'context canceled')),
          })
        },
      )
    })
  }

  /** Delays everything that is sent to or from `node` in the next `ms` until their end. */
  silence(node: Node, ms: number): void {
    const untilMs = this.#cluster.clock.monotonicMs() + ms
    this.#silentUntilMs.set(node, untilMs)
    const connection = this.#connections.get(node)
    if (connection !== undefined)
      connection.toMember.silentUntilMs = connection.toClient.silentUntilMs = untilMs
  }

  /** Breaks all connections. Requests that were sent may still arrive. */
  reset(): void {
    for (const connection of this.#connections.values()) this.#break(connection)
  }

  close(): void {
    this.#isClosed = true
    for (const call of this.#calls) call.end(closing())
  }

  /** Waits for a connection, and enforces the call's deadline and signal. */
  #start(
    { deadlineMs, signal, movable = false, ...rest }: CallOptions,
    onEnd: (error: GrpcError | undefined) => void,
    onConnected: (call: Call, connection: Connection, remote: CallOptions) => void,
  ): void {
    const remote = new AbortController()
    const timers: Timer[] = []
    const giveUp = (code: Code, message: string): void => {
      call.end(new GrpcError(code, message, { unprocessed: call.connection === undefined }))
    }
    const onAbort = (): void => giveUp(Code.Cancelled, 'context canceled')
    const call: Call = {
      connection: undefined,
      end: (error) => {
        if (!this.#calls.delete(call)) return
        for (const timer of timers) timer.cancel()
        signal?.removeEventListener('abort', onAbort)
        if (error !== undefined && call.connection !== undefined)
          this.#send(call.connection, () => remote.abort())
        onEnd(error)
      },
      reply: (arrive) => call.connection!.toClient.send(() => this.#calls.has(call) && arrive()),
    }
    const dial = (): void => {
      call.connection = this.#nextConnection()
      if (call.connection === undefined) return void timers.push(this.#clock.setTimer(REDIAL_MS, dial))
      if (movable) checkHealth(call.connection.node, false)
      onConnected(call, call.connection, { ...rest, signal: remote.signal })
    }
    const checkHealth = (node: Node, wasSilent: boolean): void => {
      const isSilent = this.#isSilent(node)
      if (wasSilent && isSilent) {
        this.#avoided.add(node)
        call.end(new GrpcError(Code.Unavailable, 'no response', { unprocessed: true }))
      } else {
        timers.push(this.#clock.setTimer(HEALTH_CHECK_MS, () => checkHealth(node, isSilent)))
      }
    }
    this.#calls.add(call)
    if (this.#isClosed) return call.end(closing())
    if (signal?.aborted === true) return onAbort()
    signal?.addEventListener('abort', onAbort)
    if (deadlineMs !== undefined) {
      timers.push(
        this.#clock.setTimer(deadlineMs, () => giveUp(Code.DeadlineExceeded, 'context deadline exceeded')),
      )
    }
    dial()
  }

  #send({ toMember }: Connection, arrive: () => void): void {
    if (this.#process.isAlive) toMember.send(arrive)
  }

  #isSilent(node: Node): boolean {
    return node.process?.isPaused === true || (this.#silentUntilMs.get(node) ?? 0) > this.#clock.monotonicMs()
  }

  #nextConnection(): Connection | undefined {
    const ready = this.#cluster.serving.filter(({ isReady }) => isReady)
    if (ready.length === 0) return undefined
    for (const node of this.#avoided) if (!this.#isSilent(node)) this.#avoided.delete(node)
    const preferred = ready.filter((node) => !this.#avoided.has(node))
    const choices = preferred.length > 0 ? preferred : ready
    const node = choices[this.#next++ % choices.length]!
    return this.#connections.get(node) ?? this.#connect(node)
  }

  #connect(node: Node): Connection {
    const { clock } = this.#cluster
    const [process, { member }] = [node.process!, node.running!]
    const connection = {
      node,
      member: new LocalTransport(() => member.services, {
        clock: process.clock,
        barrier: member.parts.barrier,
      }),
      toMember: new Pipe(clock, this.#random, process),
      toClient: new Pipe(clock, this.#random, this.#process),
    }
    connection.toMember.silentUntilMs = connection.toClient.silentUntilMs = this.#silentUntilMs.get(node) ?? 0
    this.#connections.set(node, connection)
    process.onDeath(() => this.#break(connection))
    return connection
  }

  #break(connection: Connection): void {
    const { node, toClient } = connection
    if (this.#connections.get(node) === connection) this.#connections.delete(node)
    toClient.send(() => {
      for (const call of this.#calls) {
        if (call.connection === connection)
          call.end(new GrpcError(Code.Unavailable, 'error reading from server: EOF'))
      }
    })
    toClient.isBroken = true
  }
}

function closing(): GrpcError {
  return new GrpcError(Code.Cancelled, 'grpc: the client connection is closing')
}
