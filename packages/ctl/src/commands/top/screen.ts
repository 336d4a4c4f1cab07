import { Style, allowsColor, styled } from '@etcd-ts/platform/terminal'
import type { Io } from '../../process/io.ts'
import type { Line, Size } from './frame.ts'

/** Switches to the alternate screen, and turns off the cursor and line wrapping. */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l'
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l'
const HOME = '\x1b[H'
const CLEAR_LINE = '\x1b[2K'
const CLEAR_BELOW = '\x1b[J'
/** Raw mode delivers Ctrl-C, Ctrl-D and Ctrl-\ as input. */
const QUIT_KEYS = ['q', 'Q', '\x03', '\x04', '\x1c']

/** The size of standard output, which is unlimited unless it is a terminal. */
export function outputSize(): Size {
  const { isTTY, columns, rows } = process.stdout
  return isTTY ? { width: columns || 80, height: rows || 24 } : { width: Infinity, height: Infinity }
}

/** The whole terminal, from the first `show` until `close`. */
export class Screen {
  readonly #io: Io
  readonly #quit = new AbortController()
  #render: ((size: Size) => readonly Line[]) | undefined

  constructor(io: Io) {
    this.#io = io
  }

  static isAvailable(io: Io): boolean {
    return process.stdout.isTTY && io.env['TERM'] !== 'dumb'
  }

  /** Aborts when the user presses a key that quits. */
  get quit(): AbortSignal {
    return this.#quit.signal
  }

  /** @param render called again whenever the terminal is resized */
  show(render: (size: Size) => readonly Line[]): void {
    if (this.#render === undefined) {
      process.on('exit', this.close)
      process.stdout.on('resize', this.#draw)
      if (process.stdin.isTTY) process.stdin.setRawMode(true).on('data', this.#onKeys).resume()
      this.#io.out(ENTER)
    }
    this.#render = render
    this.#draw()
  }

  readonly close = (): void => {
    if (this.#render === undefined) return
    this.#render = undefined
    process.off('exit', this.close)
    process.stdout.off('resize', this.#draw)
    if (process.stdin.isTTY) process.stdin.setRawMode(false).off('data', this.#onKeys).pause()
    this.#io.out(LEAVE)
  }

  readonly #draw = (): void => {
    const size = outputSize()
    const lines = this.#render!(size).map(
      ({ text, isHeading }) => CLEAR_LINE + styled(text, Style.bold, isHeading && allowsColor(this.#io.env)),
    )
    this.#io.out(HOME + lines.join('\r\n') + (lines.length < size.height ? `\r\n${CLEAR_BELOW}` : ''))
  }

  readonly #onKeys = (keys: Buffer): void => {
    if (QUIT_KEYS.some((key) => keys.includes(key))) this.#quit.abort()
  }
}
