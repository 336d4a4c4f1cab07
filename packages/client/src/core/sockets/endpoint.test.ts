import assert from 'node:assert/strict'
import { test } from 'node:test'
import { authorityOf, parseEndpoint } from './endpoint.ts'

for (const { text, tls, host, port, authority } of [
  { text: '127.0.0.1:2379', tls: undefined, host: '127.0.0.1', port: 2379, authority: '127.0.0.1:2379' },
  { text: 'http://localhost:2379', tls: false, host: 'localhost', port: 2379, authority: 'localhost:2379' },
  {
    text: 'https://example.com:443/',
    tls: true,
    host: 'example.com',
    port: 443,
    authority: 'example.com:443',
  },
  { text: 'http://[::1]:2379', tls: false, host: '::1', port: 2379, authority: '[::1]:2379' },
  { text: 'HTTP://localhost:2379', tls: false, host: 'localhost', port: 2379, authority: 'localhost:2379' },
  {
    text: 'http://u:p@localhost:2379',
    tls: false,
    host: 'localhost',
    port: 2379,
    authority: 'localhost:2379',
  },
  { text: 'host', tls: undefined, host: 'host', port: 0, authority: 'host:0' },
]) {
  void test(`endpoint ${text}`, () => {
    const endpoint = parseEndpoint(text)
    assert.deepEqual(endpoint, { text, tls, host, port, path: undefined })
    assert.equal(authorityOf(endpoint), authority)
  })
}

for (const { text, path, tls } of [
  { text: 'unix:///tmp/etcd.sock', path: '/tmp/etcd.sock', tls: false },
  { text: 'unix://etcd.sock:0', path: 'etcd.sock:0', tls: false },
  { text: 'unixs:/tmp/etcd.sock', path: '/tmp/etcd.sock', tls: true },
]) {
  void test(`endpoint ${text}`, () => {
    const endpoint = parseEndpoint(text)
    assert.deepEqual([endpoint.path, endpoint.tls], [path, tls])
  })
}
