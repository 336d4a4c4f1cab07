import type { Socket } from 'node:net'
import type { Clock, Timer } from '@etcd-ts/platform'

/**
 * Simulates SIGSTOP for an in-process member. While it is paused, its timers and scheduled callbacks are deferred and
 * its sockets are corked. Connections stay open and the clock keeps advancing, so the member sees a jump in time when
 * it resumes.
 */
export class PauseControl {
  /** The clock to give to the member. */
  readonly clock: Clock
  readonly #time: Clock
  readonly #sockets = new Set<Socket>()
  /** The callbacks that became due during the pause, in order. */
  readonly #due = new Set<() => void>()
  #isPaused = false

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** @param time the cluster's clock, which is not paused */
  constructor(time: Clock) {
    this.#time = time
    this.clock = {
      wallMs: () => time.wallMs(),
      monotonicMs: () => time.monotonicMs(),
      setTimer: (delayMs, run) => this.#setTimer(delayMs, run),
      soon: (run) => time.soon(this.#unlessPaused(run)),
      sleep: (delayMs, signal) => this.#sleep(delayMs, signal),
    }
  }

  /** Registers one of the member's sockets. */
  readonly connected = (socket: Socket): void => {
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
    if (this.#isPaused) socket.cork()
  }

  pause(): void {
    if (this.#isPaused) return
    this.#isPaused = true
    for (const socket of this.#sockets) socket.cork()
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    for (const socket of this.#sockets) socket.uncork()
    this.#time.soon(() => this.#catchUp())
  }

  /** Cuts the connections of a member that is being killed, discards its corked output, and ends a pause. */
  kill(): void {
    for (const socket of this.#sockets) socket.destroy()
    this.resume()
  }

  #catchUp(): void {
    for (const run of this.#due) {
      if (this.#isPaused) return
      this.#due.delete(run)
      run()
    }
  }

  #unlessPaused(run: () => void): () => void {
    const due = (): void => {
      if (this.#isPaused) this.#due.add(due)
      else run()
    }
    return due
  }

  #setTimer(delayMs: number, run: () => void): Timer {
    const due = this.#unlessPaused(run)
    const timer = this.#time.setTimer(delayMs, due)
    return {
      cancel: () => {
        timer.cancel()
        this.#due.delete(due)
      },
    }
  }

  async #sleep(delayMs: number, signal?: AbortSignal): Promise<boolean> {
    if (!(await this.#time.sleep(delayMs, signal))) return false
    if (this.#isPaused) await new Promise<void>((resolve) => this.#due.add(resolve))
    return signal?.aborted !== true
  }
}
