/**
 * Entry point of a process that terminates client TLS. `tls-processes.ts` forks it and passes it new connections.
 * Plaintext is relayed to and from the member over a pipe.
 *
 * The member forks this file by URL, so a bundle must ship it alongside, under this name.
 */
import { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { exitWithTrace, systemClock } from '@etcd-ts/platform'
import { verifiedNamesOf } from '../auth/common-name.ts'
import { type RejectedClient, TlsGate } from '../listen/tls-gate.ts'
import type { ListenerTls } from '../listen/tls.ts'
import { CREDIT_BYTES, CREDIT_STEP_BYTES, FrameKind, FramePipe } from './frame-pipe.ts'
import type { Arrival } from './relayed-socket.ts'
import type { HandOver, Rejection } from './tls-processes.ts'

const PIPE = 3
/** Grace period for clients to read their last responses after the member has closed the pipe. */
const LINGER_MS = 1000

process.on('uncaughtException', exitWithTrace)

const relays = new Map<number, Relay>()
let lastId = 0
const toMember = new Socket({ fd: PIPE })
const pipe = new FramePipe(toMember, (id, kind, payload) => relays.get(id)?.onFrame(kind, payload))

class Relay {
  readonly #id = ++lastId
  readonly #socket: TLSSocket
  #credit = CREDIT_BYTES
  /** Bytes written to the client since credit was last returned. */
  #takenBytes = 0
  #error = ''

  constructor(gate: number, socket: TLSSocket) {
    this.#socket = socket
    const { remoteAddress, remotePort, alpnProtocol } = socket
    const verifiedNames = verifiedNamesOf(socket)
    const arrival: Arrival = { gate, remoteAddress, remotePort, alpnProtocol, verifiedNames }
    pipe.sendText(this.#id, FrameKind.Accepted, JSON.stringify(arrival))
    relays.set(this.#id, this)
    socket.on('data', (chunk: Buffer) => this.#onData(chunk))
    socket.on('end', () => pipe.send(this.#id, FrameKind.End))
    socket.on('error', (error: NodeJS.ErrnoException) => (this.#error = error.code ?? error.message))
    socket.on('close', () => {
      relays.delete(this.#id)
      pipe.sendText(this.#id, FrameKind.Close, this.#error)
    })
  }

  #onData(chunk: Buffer): void {
    pipe.send(this.#id, FrameKind.Data, chunk)
    this.#credit -= chunk.length
    if (this.#credit <= 0) this.#socket.pause()
  }

  onFrame(kind: FrameKind, payload: Buffer): void {
    const socket = this.#socket
    switch (kind) {
      case FrameKind.Data:
        socket.write(payload, () => this.#onTaken(payload.length))
        return
      case FrameKind.Credit:
        this.#credit += payload.readUInt32BE()
        if (this.#credit > 0) socket.resume()
        return
      case FrameKind.End:
        socket.end(() => pipe.send(this.#id, FrameKind.Ended))
        return
      case FrameKind.Close:
        socket.destroy()
    }
  }

  #onTaken(bytes: number): void {
    this.#takenBytes += bytes
    if (this.#takenBytes < CREDIT_STEP_BYTES) return
    pipe.sendCredit(this.#id, this.#takenBytes)
    this.#takenBytes = 0
  }

  /** Flushes and closes the connection at shutdown. */
  end(): void {
    this.#socket.destroySoon()
  }
}

/** Indexed by listener. The member sends new settings when its TLS files change. */
const settings: ListenerTls[] = []
const gates: TlsGate[] = []

function gateOf({ gate, tls }: HandOver): TlsGate {
  if (tls !== undefined) settings[gate] = tls
  const live = {
    get current(): ListenerTls {
      return settings[gate]!
    },
  }
  return (gates[gate] ??= new TlsGate(live, {
    accepted: (socket) => void new Relay(gate, socket),
    rejected: (error, { remoteAddress, remotePort, subject }: RejectedClient) => {
      const rejection: Rejection = { gate, error, remoteAddress, remotePort, subject }
      pipe.sendText(0, FrameKind.Rejected, JSON.stringify(rejection))
    },
  }))
}

process.on('message', (handOver: HandOver, socket: Socket | undefined) => {
  const gate = gateOf(handOver)
  // The socket is missing if the client disconnected during the transfer.
  if (socket === undefined) return
  gate.take(socket)
})

toMember.on('end', () => {
  for (const relay of relays.values()) relay.end()
  if (process.connected) process.disconnect()
  systemClock.setTimer(LINGER_MS, () => process.exit())
})
toMember.on('error', () => process.exit())
// A terminal signals the whole process group. Ignore that: the member shuts this process down after draining its
// clients.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined)
