/**
 * Parses a guide's transcripts, which are fenced `console` blocks. A line that starts with `$ ` is a command (a
 * trailing backslash continues it), and the lines up to the next command are its output. A second word selects the
 * terminal: plain `console` is the reader's, `console second` runs a command concurrently in another, and `console
 * member` starts a cluster member in its own. Where the text tells the reader to stop or restart a member, the next block
 * follows a comment such as `<!-- stop etcd1 -->` and an empty line.
 */
import { readFileSync, writeFileSync } from 'node:fs'

const TERMINALS = ['first', 'second', 'member'] as const

export interface Step {
  readonly terminal: (typeof TERMINALS)[number]
  /** The index of its block in the guide. */
  readonly block: number
  /** What the reader does to a member first. */
  readonly before: { readonly action: string; readonly member: number } | undefined
  readonly command: string
  readonly output: readonly string[]
  /** The command's 1-based line number. */
  readonly line: number
  /** The output's line range: 0-based, with an exclusive end. */
  readonly outputLines: readonly [start: number, end: number]
}

/** A code block that names its source file: ```js FILE or ```ts FILE. */
export interface Excerpt {
  readonly file: string
  readonly text: string
  readonly line: number
}

export class Guide {
  readonly path: string
  readonly text: string
  readonly steps: readonly Step[]
  readonly excerpts: readonly Excerpt[]
  readonly #lines: string[]

  constructor(path: string) {
    this.path = path
    this.text = readFileSync(path, 'utf8')
    this.#lines = this.text.split('\n')
    const blocks = [...this.#blocks()]
    this.steps = blocks.flatMap((block, i) => this.#stepsOf(block, i))
    this.excerpts = blocks.flatMap(({ info: [language, file], start, end }) => {
      if (!/^[jt]s$/.test(language!) || file === undefined) return []
      return [{ file, text: this.#lines.slice(start, end).join('\n'), line: start }]
    })
  }

  /** Rewrites the guide with new outputs. */
  rewrite(outputs: ReadonlyMap<Step, readonly string[]>): void {
    const lines = [...this.#lines]
    for (const step of this.steps.toReversed()) {
      const output = outputs.get(step)
      const [start, end] = step.outputLines
      if (output !== undefined) lines.splice(start, end - start, ...output)
    }
    writeFileSync(this.path, lines.join('\n'))
  }

  *#blocks(): Generator<Block> {
    for (let at = 0; at < this.#lines.length; at++) {
      const info = /^```(\w.*)$/.exec(this.#lines[at] ?? '')?.[1]
      if (info === undefined) continue
      const start = at + 1
      const end = this.#lines.indexOf('```', start)
      if (end < 0) throw new Error(`${this.path}:${start}: the block has no end`)
      yield { info: info.split(' '), start, end }
      at = end
    }
  }

  #stepsOf({ info: [language, word = 'first'], start, end }: Block, block: number): Step[] {
    if (language !== 'console') return []
    const terminal = TERMINALS.find((name) => name === word)
    if (terminal === undefined) throw new Error(`${this.path}:${start}: which terminal is ${word}?`)
    const [, action, member] = /^<!-- (stop|start) etcd(\d) -->$/.exec(this.#lines[start - 3] ?? '') ?? []
    const steps: Step[] = []
    for (let at = start; at < end;) {
      const line = at + 1
      if (!isCommand(this.#lines[at])) throw new Error(`${this.path}:${line}: a command is expected`)
      const words = [(this.#lines[at] ?? '').slice(2)]
      while (words.at(-1)?.endsWith('\\') && at + 1 < end) words.push(this.#lines[++at] ?? '')
      const outputStart = ++at
      while (at < end && !isCommand(this.#lines[at])) at++
      steps.push({
        terminal,
        block,
        before:
          action !== undefined && steps.length === 0 ? { action, member: Number(member) - 1 } : undefined,
        command: words.join('\n'),
        output: this.#lines.slice(outputStart, at),
        line,
        outputLines: [outputStart, at],
      })
    }
    return steps
  }
}

interface Block {
  /** The words after the backticks. */
  readonly info: readonly string[]
  /** The line range of the block's content: 0-based, with an exclusive end. */
  readonly start: number
  readonly end: number
}

function isCommand(line: string | undefined): boolean {
  return line?.startsWith('$ ') ?? false
}

/**
 * Nondeterministic output that comparisons ignore: timestamps (`2026-01-31T10:00:00.5Z`), lease ids (16 hexadecimal
 * digits that are no member's id), remaining TTLs (which may be up to ten seconds lower), Raft terms, and the platform.
 */
const MOMENT = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g
const LEASE_ID = /\b[0-9a-f]{16}\b/g
const PLATFORM = /\bNode\.js v[\d.]+|\b(?:linux|darwin)\/(?:amd64|arm64)\b/g
const TERM = /(?<=2379, (?:true|false), )\d+$/
const LIFE = /(?<=^TTL: |"ttl":|remaining\()[1-9]\d*/g
const LIFE_SPENT_MAX = 10

/** Whether an output matches the guide, where `...` matches any number of lines. */
export function agrees(
  expected: readonly string[],
  actual: readonly string[],
  isMemberId: (text: string) => boolean,
): boolean {
  const [first, ...rest] = expected
  if (first === undefined) return actual.length === 0
  if (first === '...') {
    return Array.from({ length: actual.length + 1 }).some((_, skipped) =>
      agrees(rest, actual.slice(skipped), isMemberId),
    )
  }
  const [line, ...others] = actual
  return line !== undefined && linesAgree(first, line, isMemberId) && agrees(rest, others, isMemberId)
}

function linesAgree(expected: string, actual: string, isMemberId: (text: string) => boolean): boolean {
  const masked = (line: string): string =>
    line
      .replace(MOMENT, 'MOMENT')
      .replace(LEASE_ID, (id) => (isMemberId(id) ? id : 'LEASE'))
      .replace(PLATFORM, 'PLATFORM')
      .replace(TERM, 'TERM')
      .replace(LIFE, 'LIFE')
  const livesOf = (line: string): number[] => (line.match(LIFE) ?? []).map(Number)
  const lives = livesOf(actual)
  return (
    masked(expected) === masked(actual) &&
    livesOf(expected).every((life, i) => lives[i]! <= life && lives[i]! >= life - LIFE_SPENT_MAX)
  )
}
