import assert from 'node:assert/strict'
import test from 'node:test'
import { ResponseParser } from './response-parser.ts'

const OK = 'HTTP/1.1 200 OK\r\nX-Server-Version:  3.7.4 \r\n'
const CHUNKED = `${OK}Transfer-Encoding: chunked\r\n\r\n`

/** Feeds `text` in pieces, then closes. @returns what the listener saw, with `$` for the end */
function parse(text: string, pieceBytes = text.length): string {
  let seen = ''
  const parser = new ResponseParser({
    onHead: ({ status, headers }) => (seen += `${status} ${headers['x-server-version']} `),
    onBody: (bytes) => (seen += Buffer.from(bytes).toString('latin1')),
    onEnd: () => (seen += '$'),
  })
  for (let at = 0; at < text.length; at += pieceBytes)
    parser.push(Buffer.from(text.slice(at, at + pieceBytes), 'latin1'))
  assert.equal(parser.close(), seen.endsWith('$'))
  return seen
}

for (const { name, text, body } of [
  {
    name: 'chunks',
    text: `${CHUNKED}0000000A\r\n01234\r\n789\r\n1;a=b\r\nx\r\n0\r\n\r\n`,
    body: '01234\r\n789x$',
  },
  { name: 'a chunk that is cut off', text: `${CHUNKED}5\r\nabc`, body: 'abc' },
  {
    name: 'more chunk sizes than a head may hold',
    text: CHUNKED + '1\r\nx\r\n'.repeat(4000),
    body: 'x'.repeat(4000),
  },
  { name: 'a length', text: `${OK}Content-Length: 3\r\n\r\nabcdef`, body: 'abc$' },
  {
    name: 'an interim response before it',
    text: `HTTP/1.1 103 Early Hints\r\nX-Server-Version: 0\r\n\r\n${OK}\r\nabc`,
    body: 'abc$',
  },
  { name: 'an empty body', text: `${OK}Content-Length: 0\r\n\r\n`, body: '$' },
  { name: 'a body up to the end of the connection', text: `${OK}\r\nabc`, body: 'abc$' },
]) {
  void test(`a response with ${name} is parsed however it is split`, () => {
    for (const pieceBytes of [text.length, 1, 2, 7])
      assert.equal(parse(text, pieceBytes), `200 3.7.4 ${body}`)
  })
}

for (const { text, error } of [
  { text: 'SSH-2.0\r\n', error: /expected HTTP/ },
  { text: `${OK}no colon\r\n`, error: /invalid header/ },
  { text: OK + 'a: b\r\n'.repeat(3000), error: /too long/ },
  { text: `${OK}Content-Length: -1\r\n\r\n`, error: /invalid Content-Length/ },
  { text: `${CHUNKED}-1\r\n`, error: /invalid chunk size/ },
  ...['', ';a', '1 1', '1\r1', '1g', '1`', '1:', '1'.repeat(13)].map((size) => ({
    text: `${CHUNKED}${size}\r\n`,
    error: /invalid chunk size/,
  })),
  { text: CHUNKED + '0'.repeat(20_000), error: /too long/ },
  { text: `${CHUNKED}1\r\nab\r\n`, error: /longer than its size/ },
]) {
  void test(`a malformed response is rejected: ${JSON.stringify(text.slice(-16))}`, () => {
    assert.throws(() => parse(text), error)
  })
}
