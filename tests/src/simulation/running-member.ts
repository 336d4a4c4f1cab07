/** Runs a member in this process, sends it requests, and inspects its storage. */
import type { Socket } from 'node:net'
import { raftpb, walpb } from '@etcd-ts/api'
import {
  Code,
  MetadataList,
  type Status,
  type StreamListener,
  type Transport,
  type TransportStream,
} from '@etcd-ts/grpc'
import type { Disk } from '@etcd-ts/platform'
import {
  LocalTransport,
  type Member,
  type ServerConfig,
  parseServerArguments,
  setVerifiedNames,
} from '@etcd-ts/server'
import type { SimBackendFile, SimProcess } from '@etcd-ts/testkit'
import { Wal } from '@etcd-ts/wal'

export interface Reply {
  readonly status: Status
  readonly bytes: Uint8Array
  /** Whether the response arrived after a fatal error of the member. */
  readonly isLate: boolean
}

export interface OpenStream {
  send(message: Uint8Array): void
  halfClose(): void
  /** Pauses or resumes reading. */
  pause(paused: boolean): void
  cancel(): void
}

type Connect = (user: string) => Transport | undefined

const OK: Status = { code: Code.Ok, message: '' }

/** The connection of a client whose certificate names `user`. Members trust it with `--client-cert-auth`. */
function connectionOf(user: string): Socket {
  const socket = { encrypted: true } as unknown as Socket
  setVerifiedNames(socket, [user])
  return socket
}

/** A running member. `call` resolves to undefined if the process dies or the member is stopped first. */
export class RunningMember {
  readonly member: Member
  /** Aborts when the process dies or the member has stopped. */
  readonly over: AbortSignal
  readonly #process: SimProcess
  readonly #stop: () => Promise<void>
  readonly #connect: Connect | undefined
  /** By user. */
  readonly #transports = new Map<string, Transport>()
  readonly #end = new AbortController()
  readonly #waiting = new Set<(reply: undefined) => void>()
  hasGivenUp = false
  #isStopped = false

  constructor(process: SimProcess, member: Member, stop: () => Promise<void>, connect?: Connect) {
    this.#connect = connect
    this.#stop = stop
    this.member = member
    this.over = this.#end.signal
    this.#process = process
    process.onDeath(() => this.#giveUp())
  }

  get isOver(): boolean {
    return this.#isStopped || !this.#process.isAlive
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#stop()
    this.#giveUp()
  }

  /** The member has closed, and its process lives on. */
  closed(): void {
    this.#isStopped = true
    this.#giveUp()
  }

  #giveUp(): void {
    for (const give of this.#waiting) give(undefined)
    this.#waiting.clear()
    this.#end.abort()
  }

  #transportOf(user: string): Transport {
    let transport = this.#transports.get(user)
    if (transport === undefined) {
      const caller = { metadata: MetadataList.empty, socket: connectionOf(user) }
      transport =
        this.#connect?.(user) ??
        new LocalTransport(
          () => this.member.services,
          { clock: this.#process.clock, barrier: this.member.parts.barrier },
          caller,
        )
      this.#transports.set(user, transport)
    }
    return transport
  }

  call(path: string, request: Uint8Array, user = 'root'): Promise<Reply | undefined> {
    return new Promise((resolve) => {
      if (this.isOver) {
        resolve(undefined)
        return
      }
      this.#waiting.add(resolve)
      const answered = (status: Status, bytes: Uint8Array = new Uint8Array()): void => {
        if (!this.#waiting.delete(resolve)) return
        // A response from a member that is shutting down counts as no response.
        const isNothing = (this.isOver || this.hasGivenUp) && status.code !== Code.Ok
        resolve(isNothing ? undefined : { status, bytes, isLate: this.hasGivenUp })
      }
      this.#process.whenAwake(() => {
        void this.#transportOf(user)
          .unary(path, request)
          .then((bytes) => answered(OK, bytes), answered)
      })
    })
  }

  /**
   * Opens a stream.
   *
   * @param receive called with each message
   * @param ended called once, when the member ends the stream or (without a status) dies; not called after `cancel`
   */
  open(
    path: string,
    receive: (message: Uint8Array) => void,
    ended: (status?: Status) => void,
    user = 'root',
  ): OpenStream {
    const give = (status?: Status): void => {
      if (this.#waiting.delete(give)) ended(status)
    }
    this.#waiting.add(give)
    const listener: StreamListener = {
      onMessage: (message) => {
        if (this.#waiting.has(give)) receive(new Uint8Array(message))
      },
      onDrain: () => undefined,
      onEnd: (error) => give(error ?? OK),
    }
    const opened = new Promise<TransportStream>((resolve) => {
      this.#process.whenAwake(() => resolve(this.#transportOf(user).stream(path, listener)))
    })
    const whenOpen = (work: (stream: TransportStream) => void): void => {
      void opened.then((stream) => this.#process.whenAwake(() => work(stream)))
    }
    if (this.isOver) give()
    return {
      send: (message) => whenOpen((stream) => void stream.write(message)),
      halfClose: () => whenOpen((stream) => stream.halfClose()),
      pause: (paused) => whenOpen((stream) => stream.pause(paused)),
      cancel: () => {
        this.#waiting.delete(give)
        whenOpen((stream) => stream.cancel())
      },
    }
  }
}

/** @throws if the server would reject the flags */
export function configOf(flags: readonly string[]): ServerConfig {
  const parsed = parseServerArguments(
    flags,
    {},
    () => {
      throw new Error('no file is read')
    },
    () => '127.0.0.1',
  )
  if (parsed.kind === 'exit') throw new Error(`the flags are refused: ${parsed.stderr}`)
  return parsed.config
}

/** The indexes of the last entry and of the newest valid snapshot record in an intact WAL. */
function readLog(disk: Disk, dir: string): { lastIndex: number; snapshotIndex: number } {
  const snapshotIndex = Wal.snapshotsIn(disk, dir).at(-1)?.index ?? 0
  let lastIndex = snapshotIndex
  for (const name of disk.list(dir).filter((file) => file.endsWith('.wal'))) {
    const bytes = disk.readFile(`${dir}/${name}`)
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    for (let at = 0; at + 8 <= bytes.length;) {
      const length = view.getUint32(at, true)
      if (length === 0) break
      const { type, data = new Uint8Array(0) } = walpb.Record.decode(bytes, at + 8, at + 8 + length)
      if (type === 2) lastIndex = Math.max(snapshotIndex, raftpb.Entry.decode(data).index)
      at += 8 + Math.ceil(length / 8) * 8
    }
  }
  return { lastIndex, snapshotIndex }
}

/**
 * Asserts that, once the WAL has been opened, its last index >= the backend's consistent index >= the newest
 * snapshot's.
 */
export function checkStorage(process: SimProcess, walDir: string): void {
  process.look((disk, backend) => {
    const { lastIndex, snapshotIndex } = readLog(disk, walDir)
    const consistentIndex = consistentIndexOf(backend)
    if (consistentIndex > lastIndex || consistentIndex < snapshotIndex) {
      throw new Error(`snapshot at ${snapshotIndex}, backend at ${consistentIndex}, log up to ${lastIndex}`)
    }
  })
}

/** The index of the last entry that the backend holds. */
export function consistentIndexOf(backend: SimBackendFile): number {
  const row = backend.durableRows('meta').find(([key]) => Buffer.from(key).toString() === 'consistent_index')
  return row === undefined ? 0 : Number(Buffer.from(row[1]).readBigUInt64BE())
}
