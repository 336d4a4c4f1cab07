/**
 * Probes that are written by hand often end their lines with LF alone, which Go accepts and node:http rejects. Its lenient
 * parser would accept ambiguous bodies too, and so let a client smuggle requests past a proxy that reads them differently.
 * Instead, only the head of a connection's first request is corrected, if that is a GET or HEAD.
 */
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'

const STARTS = ['GET ', 'HEAD ']
const START_CHARS = 'HEAD '.length
const END_OF_HEAD = /\n\r?\n/
const BARE_NEWLINE = /(?<!\r)\n/g

const corrected = new WeakSet<Socket>()

/** Call this right after node:http has taken the socket. Its own limits on the size and duration of a head still apply. */
export function correctBareNewlines(socket: Socket): void {
  const parse = socket.listeners('data').at(-1) as (chunk: Buffer) => void
  let start = ''
  /** The last two characters so far, because a line break or the empty line may span two reads. */
  let tail = ''
  const leave = (): void => void socket.on('data', parse).off('data', onData)
  const onData = (chunk: Buffer): void => {
    start += chunk.toString('latin1', 0, START_CHARS - start.length)
    if (!STARTS.some((known) => known.startsWith(start) || start.startsWith(known))) {
      leave()
      return parse(chunk)
    }
    const text = tail + chunk.toString('latin1')
    const end = END_OF_HEAD.exec(text)
    const head = end === null ? text : text.slice(0, end.index + end[0].length)
    const strict = head.replace(BARE_NEWLINE, (newline, at: number) => (at < tail.length ? newline : '\r\n'))
    if (strict.length > head.length) corrected.add(socket)
    if (corrected.has(socket)) {
      chunk = Buffer.from(strict.slice(tail.length), 'latin1')
      // Nothing behind this head reaches the parser, because a proxy may have taken it for a body.
      if (end !== null) socket.off('data', onData)
    } else if (end !== null) leave()
    tail = text.slice(-2)
    parse(chunk)
  }
  socket.on('data', onData).off('data', parse)
}

/** Whether the connection's first request had a bare newline. It must be the last: a proxy may disagree on where it ends. */
export function hadBareNewline(socket: Socket): boolean {
  return corrected.has(socket)
}

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0
}
