import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseProxy, proxyFor } from './proxy-rules.ts'

for (const [NO_PROXY, direct, proxied] of [
  ['', 'localhost 127.9.0.1 ::1 ::ffff:127.0.0.1', 'a.localhost a.test. 10.0.0.1'],
  ['x, *', 'a.test 10.0.0.1', ''],
  ['A.test', 'a.TEST b.a.test', 'ba.test'],
  ['.a.test,*.b.test', 'x.a.test x.b.test', 'a.test b.test'],
  ['a.test:2379,b.test:1,:2379', 'a.test', 'b.test'],
  ['10.0.0.0/8,fd00::/8,11.0.0.0/99,0.1', '10.1.2.3 fd00::1', '11.0.0.1 a.test'],
  ['10.0.0.1,fd00:0::1,[fd00::2]:2379,10.0.0.2:1', '10.0.0.1 fd00::1 fd00::2', '10.0.0.2'],
] as const)
  void test(`NO_PROXY=${NO_PROXY}`, () => {
    const isDirect = (host: string): boolean =>
      !proxyFor({ host, port: 2379 }, { HTTPS_PROXY: 'p:1', NO_PROXY })
    assert.equal(`${direct} ${proxied}`.trim().split(' ').filter(isDirect).join(' '), direct)
  })

void test('upper case wins unless it is empty, and HTTP_PROXY is not read', () => {
  const ports = [
    { HTTPS_PROXY: 'http://p:80/', https_proxy: 'p:2' },
    { HTTPS_PROXY: '', https_proxy: 'p:2' },
    { HTTPS_PROXY: 'p', NO_PROXY: 'x', no_proxy: '*' },
    { HTTPS_PROXY: 'p', no_proxy: '*' },
    { HTTP_PROXY: 'p' },
  ]
    .map((env) => proxyFor({ host: 'a.test', port: 1 }, env))
    .map((url) => url && parseProxy(url)?.port)
  assert.deepEqual(ports, [80, 2, 443, undefined, undefined])
})
