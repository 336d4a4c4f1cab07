import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runToCompletion } from '@etcd-ts/platform'
import { V2Error } from '@etcd-ts/v2store'
import { parseForm } from './form.ts'
import { type KeysRequest, parseKeysRequest } from './keys-request.ts'

function parse(query: string, method = 'PUT', key = '/a'): KeysRequest {
  return parseKeysRequest(method, key, runToCompletion(parseForm(query, undefined)))
}

for (const { key, path } of [
  { key: '', path: '/1' },
  { key: '/', path: '/1' },
  { key: '/a/b', path: '/1/a/b' },
  { key: '/a/', path: '/1/a' },
]) {
  void test(`the key ${key} is at ${path}`, () => assert.equal(parse('', 'GET', key).path, path))
}

for (const { query, asked } of [
  { query: 'value=x&dir=true', asked: { value: 'x', isDir: true } },
  { query: 'ttl=', asked: { ttl: undefined } },
  { query: 'ttl=007', asked: { ttl: 7n } },
  { query: 'ttl=18446744073709551615', asked: { ttl: 2n ** 64n - 1n } },
  { query: 'prevIndex=18446744073709551615', asked: { prevIndex: 2n ** 64n - 1n } },
  { query: 'waitIndex=12', asked: { waitIndex: 12 } },
  { query: 'waitIndex=9007199254740993', asked: { waitIndex: Infinity } },
  { query: 'prevExist=F&refresh=t&ttl=1', asked: { prevExist: false, refresh: true } },
  { query: 'refresh=false&value=x', asked: { refresh: false } },
  { query: 'recursive=1&sorted=T&quorum=TRUE', asked: { recursive: true, sorted: true, quorum: true } },
  { query: 'stream=f&noValueOnSuccess=False', asked: { stream: false, noValueOnSuccess: false } },
  { query: 'unknown=%20', asked: { value: '', prevExist: undefined } },
] as readonly { query: string; asked: Partial<KeysRequest> }[]) {
  void test(`parameters ${query}`, () => {
    const request = parse(query)
    for (const [name, value] of Object.entries(asked)) assert.equal(request[name as keyof KeysRequest], value)
  })
}

const badFlag = (name: string): string => `invalid value for "${name}"`
for (const { query, method, code, cause } of [
  { query: 'prevIndex=-1&waitIndex=x', code: 203, cause: badFlag('prevIndex') },
  { query: 'prevIndex=', code: 203, cause: badFlag('prevIndex') },
  { query: 'waitIndex=18446744073709551616&recursive=x', code: 203, cause: badFlag('waitIndex') },
  { query: 'recursive=yes&sorted=x', code: 209, cause: badFlag('recursive') },
  { query: 'sorted=&wait=x', code: 209, cause: badFlag('sorted') },
  { query: 'wait=x&dir=x', code: 209, cause: badFlag('wait') },
  { query: 'dir=x&quorum=x', code: 209, cause: badFlag('dir') },
  { query: 'quorum=x&stream=x', code: 209, cause: badFlag('quorum') },
  { query: 'stream=x&wait=true', code: 209, cause: badFlag('stream') },
  { query: 'wait=true&prevValue=', code: 209, cause: '"wait" can only be used with GET requests' },
  { query: 'wait=true', method: 'HEAD', code: 209, cause: '"wait" can only be used with GET requests' },
  { query: 'prevValue=&noValueOnSuccess=x', code: 201, cause: '"prevValue" cannot be empty' },
  { query: 'noValueOnSuccess=x&ttl=x', code: 209, cause: badFlag('noValueOnSuccess') },
  { query: 'ttl=x&prevExist=x', code: 202, cause: badFlag('ttl') },
  { query: 'ttl=%2b5', code: 202, cause: badFlag('ttl') },
  { query: 'ttl=1.5', code: 202, cause: badFlag('ttl') },
  { query: 'ttl=18446744073709551616', code: 202, cause: badFlag('ttl') },
  { query: `ttl=${'9'.repeat(5_000_000)}`, code: 202, cause: badFlag('ttl') },
  { query: 'prevExist=&refresh=x', code: 209, cause: 'invalid value for prevExist' },
  { query: 'refresh=x', code: 209, cause: 'invalid value for refresh' },
  { query: 'refresh=true&value=x', code: 211, cause: 'A value was provided on a refresh' },
  { query: 'refresh=true&ttl=', code: 212, cause: 'No TTL value set' },
] as readonly { query: string; method?: string; code: number; cause: string }[]) {
  void test(`${query.slice(0, 60)} is refused`, () =>
    assert.throws(() => parse(query, method), new V2Error(code, cause, 0)))
}
