import type { Socket } from 'node:net'
import type { Account } from '@etcd-ts/grpc'
import type { Timer } from '@etcd-ts/platform'
import { takenBytes } from '@etcd-ts/platform/sockets'

/** The memory of a small write that waits in a socket's buffer. */
const SMALL_WRITE_BYTES = 256
/**
 * How long a socket may take nothing while others wait for memory. Linux takes more only when a third of the send buffer
 * is free, which is up to 1.4 MB, so a client that reads 100 KB/s shows no progress for 14 s.
 */
const CONTENDED_STALL_MS = 20_000

/** Counts the output of an HTTP/1.1 or WebSocket connection in the `ResponseBudget` until the kernel has taken it. */
export class SocketBacklog {
  heldBytes = 0
  readonly #socket: Socket
  readonly #account: Account
  #chargedBytes = 0
  #stallTimer: Timer | undefined

  constructor(socket: Socket, account: Account) {
    this.#socket = socket
    this.#account = account
    const update = (): void => this.update()
    socket.on('drain', update).on('close', update)
  }

  /** Must be called when a write has returned false. */
  update(): void {
    const account = this.#account
    const { writableNeedDrain, writableLength, destroyed } = this.#socket
    const bytes = writableNeedDrain && !destroyed ? writableLength : 0
    const addedBytes = bytes - this.heldBytes
    // Small writes that ignore backpressure, such as pongs, are no response that could have waited.
    if (bytes === 0) this.#charge(-this.#chargedBytes)
    else if (addedBytes > 0 && addedBytes < SMALL_WRITE_BYTES) this.#charge(SMALL_WRITE_BYTES)
    if (account.rejectsResponse(addedBytes)) return account.disconnect()
    account.budget.responses.unsent.count(this, addedBytes)
    if (bytes > 0) this.#stallTimer ??= this.#awaitProgress()
    else {
      this.#stallTimer?.cancel()
      this.#stallTimer = undefined
    }
  }

  #charge(bytes: number): void {
    this.#chargedBytes += bytes
    this.#account.charge(bytes)
  }

  #awaitProgress(): Timer {
    const { budget } = this.#account
    const before = takenBytes(this.#socket)
    return budget.clock.setTimer(CONTENDED_STALL_MS, () => {
      if (budget.responses.isContended && takenBytes(this.#socket) === before) {
        budget.reportEviction(this.#account)
        this.#account.disconnect()
      } else this.#stallTimer = this.#awaitProgress()
    })
  }
}
