import type { Io } from '../process/io.ts'

/**
 * Reads commands from standard input. A double-quoted string may span lines, which are then joined with an escaped
 * newline. As in etcd, a quote that is never closed is an ordinary character.
 */
export class CommandLines {
  readonly #io: Pick<Io, 'readLine'>
  /** Lines read ahead while searching for a closing quote. */
  readonly #ahead: string[] = []

  constructor(io: Pick<Io, 'readLine'>) {
    this.#io = io
  }

  /** @returns undefined at the end of the input */
  async next(): Promise<string | undefined> {
    const first = await this.#read()
    if (first === undefined || isComment(first)) return first
    const lines = [first]
    let state = follow(first, 'outside')
    while (state === 'inside') {
      const line = await this.#read()
      if (line === undefined) break
      lines.push(line)
      state = follow(line, 'inside')
    }
    if (state === 'outside') return lines.join('\\n')
    this.#ahead.unshift(...lines.slice(1))
    return first
  }

  async #read(): Promise<string | undefined> {
    return this.#ahead.shift() ?? this.#io.readLine()
  }
}

export function isComment(line: string): boolean {
  return line.trimStart().startsWith('#')
}

/** Whether a line ends inside a string. `broken` means that a string continued from earlier lines is malformed. */
type State = 'inside' | 'outside' | 'broken'

function follow(line: string, before: 'inside' | 'outside'): State {
  let isInside = before === 'inside'
  let isContinued = isInside
  for (let at = 0; at < line.length; at++) {
    const letter = line[at]
    if (isInside && letter === '\\') {
      // An escape cannot span two lines.
      if (++at === line.length) return 'broken'
    } else if (isInside && letter === '"') {
      if (isContinued && !/[\s)]/.test(line[at + 1] ?? ' ')) return 'broken'
      isInside = isContinued = false
    } else if (!isInside && /[\s(]/.test(line[at - 1] ?? ' ')) {
      // A quote within a word is an ordinary character.
      if (letter === '"') isInside = true
      else if (letter === "'") at = Math.max(at, line.indexOf("'", at + 1))
    }
  }
  return isInside ? 'inside' : 'outside'
}
