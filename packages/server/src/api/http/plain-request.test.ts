import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PlainHeads } from './plain-request.ts'

const HOST = 'Host: a\r\n'

function parse(text: string, heads = new PlainHeads()): ReturnType<PlainHeads['read']> {
  return heads.read(Buffer.from(text, 'latin1'))
}

void test('a plain request is read up to its body', () => {
  const head =
    'PUT /v2/keys/a%20b?ttl=5 HTTP/1.1\r\nHost: x:2379\r\nContent-Length: 7\r\naccept:\t*/* \r\n\r\n'
  assert.deepEqual(parse(`${head}value=1GET`), {
    method: 'PUT',
    rawHeaders: ['Host', 'x:2379', 'Content-Length', '7', 'accept', '*/*'],
    url: '/v2/keys/a%20b?ttl=5',
    headers: { host: 'x:2379', 'content-length': '7', accept: '*/*' },
    headBytes: head.length,
    bodyBytes: 7,
  })
})

void test('of a field that may stand once more the first counts', () => {
  assert.equal(parse(`GET / HTTP/1.1\r\n${HOST}A: 1\r\nA: 2\r\n\r\n`)?.headers['a'], '1')
})

void test('requests of one connection have the fields that each of them was sent with', () => {
  const heads = new PlainHeads()
  const fields = [HOST, HOST, `${HOST}A: 1\r\n`, `${HOST}Content-Length: 5\r\n`, HOST]
  const read = fields.map((text, i) => parse(`GET /${i} HTTP/1.1\r\n${text}\r\n`, heads))
  const host = { host: 'a' }
  assert.deepEqual(
    read.map((head) => [head?.url, head?.headers, head?.bodyBytes]),
    [
      ['/0', host, 0],
      ['/1', host, 0],
      ['/2', { ...host, a: '1' }, 0],
      ['/3', { ...host, 'content-length': '5' }, 5],
      ['/4', host, 0],
    ],
  )
})

void test('bytes that are not ASCII are kept in the target', () => {
  assert.equal(parse(`PUT /\xc3\xa9?value=\xc3\xa9 HTTP/1.1\r\n${HOST}\r\n`)?.url, '/\xc3\xa9?value=\xc3\xa9')
})

void test('any method is read, for whoever answers to say which are known', () => {
  assert.equal(parse(`put / HTTP/1.1\r\n${HOST}\r\n`)?.method, 'put')
})

for (const { name, text } of [
  { name: 'a head that is not whole', text: `GET / HTTP/1.1\r\n${HOST}` },
  { name: 'lines that end in a newline alone', text: 'GET / HTTP/1.1\nHost: a\n\n' },
  { name: 'HTTP/1.0', text: `GET / HTTP/1.0\r\n${HOST}\r\n` },
  { name: 'no host', text: 'GET / HTTP/1.1\r\n\r\n' },
  { name: 'two hosts', text: `GET / HTTP/1.1\r\n${HOST}${HOST}\r\n` },
  { name: 'a whole URL as its target', text: `GET http://a/ HTTP/1.1\r\n${HOST}\r\n` },
  { name: 'a target with a blank', text: `GET /a b HTTP/1.1\r\n${HOST}\r\n` },
  { name: 'an escape that is none', text: `GET /%zz HTTP/1.1\r\n${HOST}\r\n` },
  { name: 'a method that is none', text: `G(T / HTTP/1.1\r\n${HOST}\r\n` },
  { name: 'a connection that is to end', text: `GET / HTTP/1.1\r\n${HOST}Connection: close\r\n\r\n` },
  { name: 'another protocol', text: `GET / HTTP/1.1\r\n${HOST}Upgrade: websocket\r\n\r\n` },
  { name: 'a chunked body', text: `PUT / HTTP/1.1\r\n${HOST}Transfer-Encoding: chunked\r\n\r\n` },
  {
    name: 'a body that waits to be asked for',
    text: `PUT / HTTP/1.1\r\n${HOST}Expect: 100-continue\r\n\r\n`,
  },
  { name: 'a large body', text: `PUT / HTTP/1.1\r\n${HOST}Content-Length: 65537\r\n\r\n` },
  { name: 'a length that is no number', text: `PUT / HTTP/1.1\r\n${HOST}Content-Length: +1\r\n\r\n` },
  { name: 'two lengths', text: `PUT / HTTP/1.1\r\n${HOST}Content-Length: 1\r\nContent-Length: 1\r\n\r\n` },
  { name: 'a folded field', text: `GET / HTTP/1.1\r\n${HOST} b\r\n\r\n` },
  { name: 'a blank before a colon', text: `GET / HTTP/1.1\r\n${HOST}A : 1\r\n\r\n` },
  { name: 'a line without a colon', text: `GET / HTTP/1.1\r\n${HOST}A\r\n\r\n` },
  { name: 'a control character in a field', text: `GET / HTTP/1.1\r\n${HOST}A: \x01\r\n\r\n` },
])
  void test(`not plain: ${name}`, () => assert.equal(parse(text), undefined))
