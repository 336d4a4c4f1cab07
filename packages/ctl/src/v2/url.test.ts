import assert from 'node:assert/strict'
import { test } from 'node:test'
import { below, encodeForm, parseUrl, urlText } from './url.ts'

for (const { text, shown } of [
  { text: 'http://127.0.0.1:2379', shown: 'http://127.0.0.1:2379' },
  { text: 'HTTPS://[::1]:2379/etcd/', shown: 'https://[::1]:2379/etcd/' },
  { text: '127.0.0.1', shown: 'http://127.0.0.1' },
  { text: 'localhost:2379', shown: 'localhost:2379' },
  { text: 'http://user:word@a:1/b?c=d#e', shown: 'http://user:word@a:1/b?c=d' },
  { text: 'unix:///run/etcd', shown: 'unix:///run/etcd' },
]) {
  void test(`${text} is read as ${shown}`, () => assert.equal(urlText(parseUrl(text)), shown))
}

for (const { text, why } of [
  { text: '127.0.0.1:2379', why: 'first path segment in URL cannot contain colon' },
  { text: ' http://a', why: 'first path segment in URL cannot contain colon' },
  { text: ':2379', why: 'missing protocol scheme' },
  { text: 'http://a:b', why: 'invalid port ":b" after host' },
  { text: 'http://a b', why: 'invalid character " " in host name' },
  { text: 'http://a/%zz', why: 'invalid URL escape "%zz"' },
  { text: 'http://[::1', why: "missing ']' in host" },
]) {
  void test(`${text} is rejected`, () => {
    assert.throws(() => parseUrl(text), { message: `parse ${JSON.stringify(text)}: ${why}` })
  })
}

for (const { base, path, shown } of [
  { base: 'http://a:1', path: '/v2/keys', shown: 'http://a:1/v2/keys' },
  { base: 'http://a:1/', path: '/v2/keys/', shown: 'http://a:1/v2/keys/' },
  { base: 'http://a:1/x', path: '/v2/keys/b//./c', shown: 'http://a:1/x/v2/keys/b/c' },
  { base: 'http://a:1', path: '/v2/keys/../../../x', shown: 'http://a:1/x' },
  {
    base: 'http://a:1',
    path: '/v2/keys/a b?*!é$&+,:;=@',
    shown: 'http://a:1/v2/keys/a%20b%3F%2A%21%C3%A9$&+,:;=@',
  },
]) {
  void test(`${path} below ${base}`, () => assert.equal(urlText(below(parseUrl(base), path)), shown))
}

void test('a form is sorted by name and percent-encoded', () => {
  assert.equal(encodeForm({ value: 'x y&"~*', ttl: '4' }), 'ttl=4&value=x+y%26%22~%2A')
})

void test('bytes that are no UTF-8 are kept', () => {
  assert.equal(encodeForm({ value: 'a\udcff' }), 'value=a%FF')
})
