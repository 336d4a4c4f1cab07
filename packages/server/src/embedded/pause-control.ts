import type { Socket } from 'node:net'
import type { Clock, Timer } from '@etcd-ts/platform'

/**
 * Lets a member stand still as if the system had stopped its process: its timers and turns wait, and what it says to others
 * stays inside. Connections stay open, and what arrives is dealt with afterwards. Time goes on, as the member then finds out.
 */
export class PauseControl {
  /** The member's clock. */
  readonly clock: Clock
  readonly #time: Clock
  readonly #sockets = new Set<Socket>()
  /** What the clock would have called meanwhile, in order. */
  readonly #due = new Set<() => void>()
  #isPaused = false

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** @param time which goes on for everybody else */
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

  /** Takes in a connection of the member. */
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

  /** Ends the standstill of a member that is killed in it: what it has not said by now is lost. */
  kill(): void {
    if (this.#isPaused) for (const socket of this.#sockets) socket.destroy()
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
