import { formatDuration } from '@etcd-ts/api'
import type { Io } from '../../process/io.ts'

const BAR_WIDTH = 40

/** A progress line, redrawn in place, with the percentage done and the estimated time left. */
export class Progress {
  readonly #io: Io
  readonly #total: number
  readonly #started = performance.now()
  readonly #stream: 'out' | 'err'
  readonly #hasBar: boolean

  constructor(io: Io, total: number, stream: 'out' | 'err' = 'out') {
    this.#io = io
    this.#total = total
    this.#stream = stream
    this.#hasBar = stream === 'out' ? process.stdout.isTTY : io.errIsTerminal
  }

  show(done: number): void {
    this.#draw(Math.min(done, this.#total), this.#left(done))
  }

  finish(): void {
    const seconds = Math.round((performance.now() - this.#started) / 1000)
    this.#draw(this.#total, formatDuration(BigInt(seconds) * 1_000_000_000n))
    this.#io[this.#stream]('\n')
  }

  /** Removes the line from a terminal. */
  erase(): void {
    this.#io[this.#stream]('\r\x1b[K')
  }

  #draw(done: number, time: string): void {
    const share = done / this.#total
    const percent = `${(share * 100).toFixed(2)}%`.padStart(7)
    this.#io[this.#stream](`\r ${done} / ${this.#total} ${this.#bar(share)} ${percent}${time && ` ${time}`}`)
  }

  #bar(share: number): string {
    if (!this.#hasBar) return ''
    const full = Math.floor(share * BAR_WIDTH)
    return `[${'#'.repeat(full)}${' '.repeat(BAR_WIDTH - full)}]`
  }

  #left(done: number): string {
    if (done === 0) return ''
    const elapsed = (performance.now() - this.#started) / 1000
    const left = Math.floor((elapsed / done) * Math.max(0, this.#total - done))
    if (left === 0) return ''
    const two = (value: number): string => String(value).padStart(2, '0')
    return `${two(Math.floor(left / 60))}m${two(left % 60)}s`
  }
}
