import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { environmentWithoutPreloads } from '@etcd-ts/platform'
import type { CurrentTls, RejectedClient, TlsGate, TlsHelpers, TlsOutcome } from '../listen/tls-gate.ts'
import type { ListenerTls } from '../listen/tls.ts'
import type { Logger } from '../log/index.ts'
import { FrameKind, FramePipe } from './frame-pipe.ts'
import { type Arrival, RelayedSocket } from './relayed-socket.ts'

/** The IPC message that accompanies each new connection. */
export interface HandOver {
  /** Index of the listener that the client connected to. */
  readonly gate: number
  /** The listener's TLS settings; omitted if the process already has the current ones. */
  readonly tls?: ListenerTls
}

export interface Rejection extends RejectedClient {
  readonly gate: number
  readonly error: string
}

interface Gate {
  readonly tls: CurrentTls
  readonly outcome: TlsOutcome
}

/**
 * A pool of processes that terminate client TLS, which takes that CPU time off the member's event loop. The member
 * accepts connections and distributes them round-robin. Each comes back as a socket that behaves like one accepted by
 * `TlsGate`.
 */
export class TlsProcesses implements TlsHelpers {
  readonly #processes: (TlsProcess | undefined)[]
  readonly #logger: Logger
  readonly #gates: Gate[] = []
  #next = 0

  constructor(count: number, logger: Logger) {
    this.#logger = logger
    this.#processes = new Array<undefined>(count).fill(undefined)
    for (let slot = 0; slot < count; slot++) this.#start(slot)
  }

  gate(tls: CurrentTls, outcome: TlsOutcome): Pick<TlsGate, 'take'> {
    const number = this.#gates.push({ tls, outcome }) - 1
    return {
      take: (socket) => {
        const slot = this.#next++ % this.#processes.length
        const process = this.#processes[slot] ?? this.#start(slot)
        process.take(number, tls.current, socket)
      },
    }
  }

  /** Stops the processes, after they have flushed what was written to clients. */
  async close(): Promise<void> {
    await Promise.all(this.#processes.map(async (process) => process?.close()))
  }

  #start(slot: number): TlsProcess {
    const process = new TlsProcess(this.#gates, (reason) => {
      this.#processes[slot] = undefined
      this.#logger.warn('a TLS process has exited; the next connection starts another', { reason })
    })
    this.#processes[slot] = process
    return process
  }
}

class TlsProcess {
  readonly #child: ChildProcess
  readonly #pipe: FramePipe
  readonly #gates: readonly Gate[]
  readonly #sockets = new Map<number, RelayedSocket>()
  /** The settings last sent to the process, indexed by listener. */
  readonly #known: ListenerTls[] = []
  /** Sockets whose transfer is in progress. They must be destroyed here if the process exits first. */
  readonly #leaving = new Set<Socket>()
  #isClosing = false

  constructor(gates: readonly Gate[], onLost: (reason: string) => void) {
    this.#gates = gates
    const child = fork(new URL('./tls-process.js', import.meta.url), {
      execArgv: [],
      env: environmentWithoutPreloads(process.env),
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'pipe', 'ipc'],
    })
    this.#child = child
    const pipe = child.stdio[3] as Socket
    this.#pipe = new FramePipe(pipe, (id, kind, payload) => this.#onFrame(id, kind, payload))
    pipe.on('error', () => undefined) // handled by `exit` below
    child.on('error', () => undefined)
    child.once('exit', (code, signal) => {
      for (const socket of this.#leaving) socket.destroy()
      for (const socket of this.#sockets.values()) socket.lost(this.#isClosing ? '' : 'ECONNRESET')
      if (!this.#isClosing) onLost(signal ?? `exit code ${code}`)
    })
  }

  take(gate: number, tls: ListenerTls, socket: Socket): void {
    const handOver: HandOver = tls === this.#known[gate] ? { gate } : { gate, tls }
    this.#known[gate] = tls
    this.#leaving.add(socket)
    this.#child.send(handOver, socket, (error) => {
      this.#leaving.delete(socket)
      if (error !== null) socket.destroy()
    })
  }

  async close(): Promise<void> {
    this.#isClosing = true
    const ended = once(this.#child, 'exit')
    this.#pipe.end()
    await ended
  }

  #onFrame(id: number, kind: FrameKind, payload: Buffer): void {
    if (kind === FrameKind.Accepted) {
      const arrival = JSON.parse(payload.toString()) as Arrival
      const socket = new RelayedSocket(this.#pipe, id, arrival)
      this.#sockets.set(id, socket)
      socket.once('close', () => this.#sockets.delete(id))
      this.#gates[arrival.gate]!.outcome.accepted(socket as unknown as Socket)
    } else if (kind === FrameKind.Rejected) {
      const { gate, error, ...client } = JSON.parse(payload.toString()) as Rejection
      this.#gates[gate]!.outcome.rejected(error, client)
    } else this.#sockets.get(id)?.onFrame(kind, payload)
  }
}
