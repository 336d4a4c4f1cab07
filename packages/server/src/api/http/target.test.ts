import assert from 'node:assert/strict'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { test } from 'node:test'
import { parseTarget, redirectsToClean } from './target.ts'

for (const { target, path, query = '' } of [
  { target: '/v2/keys', path: '/v2/keys' },
  { target: '/a?b=c?d', path: '/a', query: 'b=c?d' },
  { target: '/a%2fb%20c+d', path: '/a/b c+d' },
  { target: '/%e4%bd%a0', path: '/你' },
  { target: '/\xe4\xbd\xa0', path: '/你' },
  { target: '/%ff', path: '/\udcff' },
  { target: '/a#b', path: '/a#b' },
  { target: 'http://host:1/a?b', path: '/a', query: 'b' },
]) {
  void test(`target ${target}`, () => assert.deepEqual(parseTarget(target), { path, query }))
}

for (const target of ['/%', '/%zz', '/a%4', '/%4%20']) {
  void test(`bad target ${target}`, () => assert.equal(parseTarget(target), undefined))
}

/** The redirect that a request receives. */
function redirected(
  target: string,
  method = 'GET',
): { location: string | undefined; body: string | undefined } {
  const headers = new Map<string, string>()
  let body: string | undefined
  const response = {
    statusCode: 200,
    setHeader: (name: string, value: string) => headers.set(name, value),
    end: (text?: string) => (body = text),
  }
  const parsed = parseTarget(target)
  assert.ok(parsed)
  redirectsToClean({ method } as IncomingMessage, response as unknown as ServerResponse, parsed)
  return { location: headers.get('Location'), body }
}

for (const { target, location } of [
  { target: '/v2/keys/a', location: undefined },
  { target: '/v2/keys/a/', location: undefined },
  { target: '/v2/keys/.a/..b', location: undefined },
  { target: '//v2/keys', location: '/v2/keys' },
  { target: '/v2/keys/a//', location: '/v2/keys/a/' },
  { target: '/v2/keys/a/.', location: '/v2/keys/a' },
  { target: '/../v2/keys/../b', location: '/v2/b' },
  { target: '/..', location: '/' },
  { target: '/a%2f%2fb?x=%zz&y', location: '/a/b?x=%zz&y' },
  { target: '//%ff%e4%bd%a0%00', location: '/%FF%E4%BD%A0%00' },
  { target: "//a b<>?'", location: "/a%20b%3C%3E?'" },
  { target: "//$&+,:;=@!*()[]'~-_.%3f%25", location: '/$&+,:;=@%21%2A%28%29%5B%5D%27~-_.%3F%25' },
]) {
  void test(`clean ${target}`, () => assert.equal(redirected(target).location, location))
}

void test('a redirect has a body where one is read', () => {
  assert.equal(redirected('//a?b&c="').body, '<a href="/a?b&amp;c=&#34;">Temporary Redirect</a>.\n\n')
  assert.equal(redirected('//a', 'PUT').body, undefined)
})
