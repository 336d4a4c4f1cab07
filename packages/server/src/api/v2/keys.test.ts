import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { V2World } from './testing/v2-world.ts'

void test('an answer has the headers of etcd', async (t) => {
  const world = await V2World.open(t)
  const { status, headers, body } = await world.ask('PUT', '/v2/keys/a', { form: 'value=<1>' })
  assert.equal(status, 201)
  assert.equal(headers['x-etcd-cluster-id'], 'c1')
  assert.equal(headers['x-etcd-index'], '1')
  assert.equal(headers['x-raft-index'], '77')
  assert.equal(headers['x-raft-term'], '5')
  assert.equal(headers['content-type'], 'application/json')
  assert.equal(headers['access-control-allow-origin'], '*')
  assert.equal(
    body,
    String.raw`{"action":"set","node":{"key":"/a","value":"\u003c1\u003e","modifiedIndex":1,"createdIndex":1}}` +
      '\n',
  )
  const head = await world.ask('HEAD', '/v2/keys/a')
  assert.deepEqual([head.status, head.body, head.headers['x-etcd-index']], [200, '', '1'])
  assert.equal(head.headers['content-length'], String(body.length))
  const missing = await world.ask('HEAD', '/v2/keys/b')
  assert.deepEqual([missing.status, missing.headers['x-raft-index']], [404, undefined])
})

// The rows run in order against one store. Each is a request and its expected response.
void test('every code that requests of keys can get', async (t) => {
  const refused = new Set<string>()
  const guard = { allowsKeys: (_: unknown, path: string) => !refused.has(path), allowsMembers: () => true }
  const world = await V2World.open(t, { guard })
  refused.add('/secret')
  for (let i = 0; i < 3; i++) await world.ask('PUT', '/v2/keys/file', { form: 'value=1' })
  await world.ask('PUT', '/v2/keys/dir/child', { form: 'value=1' })
  for (const { method = 'PUT', path, form = '', status, error } of [
    { method: 'GET', path: '/x/y', status: 404, error: [100, 'Key not found', '/x', 4] },
    {
      path: '/file',
      form: 'value=2&prevValue=9&prevIndex=8',
      status: 412,
      error: [101, 'Compare failed', '[9 != 1] [8 != 3]', 4],
    },
    {
      path: '/file',
      form: 'prevIndex=18446744073709551615',
      status: 412,
      error: [101, 'Compare failed', '[18446744073709551615 != 3]', 4],
    },
    { path: '/dir', form: 'value=1', status: 403, error: [102, 'Not a file', '/dir', 4] },
    { method: 'GET', path: '/file/x', status: 400, error: [104, 'Not a directory', '/file', 4] },
    { path: '/file', form: 'prevExist=false', status: 412, error: [105, 'Key already exists', '/file', 4] },
    { path: '/', form: 'value=1', status: 400, error: [107, 'Root is read only', '/', 4] },
    { method: 'DELETE', path: '/dir?dir=true', status: 403, error: [108, 'Directory not empty', '/dir', 4] },
    {
      path: '/secret',
      status: 401,
      error: [110, 'The request requires user authentication', 'Insufficient credentials', 0],
    },
    {
      path: '/a',
      form: 'prevValue=',
      status: 400,
      error: [201, 'PrevValue is Required in POST form', '"prevValue" cannot be empty', 0],
    },
    {
      path: '/a',
      form: 'ttl=x',
      status: 400,
      error: [202, 'The given TTL in POST form is not a number', 'invalid value for "ttl"', 0],
    },
    {
      path: '/a',
      form: 'prevIndex=x',
      status: 400,
      error: [203, 'The given index in POST form is not a number', 'invalid value for "prevIndex"', 0],
    },
    { path: '/a', form: 'dir=x', status: 400, error: [209, 'Invalid field', 'invalid value for "dir"', 0] },
    {
      path: '/a',
      form: 'value=%zz',
      status: 400,
      error: [210, 'Invalid POST form', 'invalid URL escape "%zz"', 0],
    },
    {
      path: '/a',
      form: 'refresh=true&value=x&ttl=1',
      status: 400,
      error: [211, 'Value provided on refresh', 'A value was provided on a refresh', 0],
    },
    {
      path: '/a',
      form: 'refresh=true',
      status: 400,
      error: [212, 'A TTL must be provided on refresh', 'No TTL value set', 0],
    },
  ] as readonly {
    method?: string
    path: string
    form?: string
    status: number
    error: readonly [number, string, string, number]
  }[]) {
    const answer = await world.ask(method, `/v2/keys${path}`, form === '' ? {} : { form })
    const [errorCode, message, cause, index] = error
    assert.equal(answer.body, `${JSON.stringify({ errorCode, message, cause, index })}\n`)
    assert.equal(answer.status, status, answer.body)
    assert.equal(answer.headers['x-etcd-index'], String(index))
    assert.equal(answer.headers['x-etcd-cluster-id'], 'c1')
  }

  world.refusal = new ApiError('timeout')
  const timeout = await world.ask('GET', '/v2/keys/file?quorum=true')
  assert.equal(timeout.status, 500)
  assert.equal(
    timeout.body,
    '{"errorCode":300,"message":"Raft Internal Error","cause":"etcdserver: request timed out","index":0}\n',
  )
  world.refusal = undefined

  for (let i = 0; i < 1001; i++) world.store.set('/1/file', { value: String(i) })
  const outdated = await world.ask('GET', '/v2/keys/file?wait=true&waitIndex=4')
  assert.equal(outdated.status, 400)
  assert.equal(
    outdated.body,
    '{"errorCode":401,"message":"The event in requested index is outdated and cleared","cause":"the requested history has been cleared [6/4]","index":1005}\n',
  )
})

void test('what is asked goes into the log', async (t) => {
  const world = await V2World.open(t)
  await world.ask('PUT', '/v2/keys/a?prevIndex=7', { form: 'value=v&dir=false&prevValue=p&prevExist=true' })
  await world.ask('POST', '/v2/keys/q', { form: 'value=job&noValueOnSuccess=true' })
  await world.ask('DELETE', '/v2/keys/q?recursive=true', { form: 'dir=true' })
  const [put, post, removal] = world.proposed
  assert.deepEqual(
    [put?.Method, put?.Path, put?.Val, put?.PrevValue, put?.PrevIndex, put?.PrevExist],
    ['PUT', '/1/a', 'v', 'p', 7n, true],
  )
  assert.deepEqual([post?.Method, post?.Path, post?.Val, post?.Expiration], ['POST', '/1/q', 'job', 0n])
  assert.deepEqual([removal?.Method, removal?.Recursive, removal?.Dir], ['DELETE', true, false])
})

void test('a read with a quorum shows what others have committed, and adds nothing to the log', async (t) => {
  const world = await V2World.open(t)
  world.unapplied = () => void world.store.set('/1/a', { value: 'of others' })
  assert.match((await world.ask('GET', '/v2/keys/a?quorum=true')).body, /"value":"of others"/)
  assert.equal((await world.ask('GET', '/v2/keys/b?quorum=true')).status, 404)
  assert.deepEqual(world.proposed, [])
})

void test('lives end when they should, also those that no clock can tell', async (t) => {
  const world = await V2World.open(t)
  const nowNs = BigInt(Date.now()) * 1_000_000n
  for (const { ttl, seconds } of [
    { ttl: '0', seconds: 0n },
    { ttl: '100', seconds: 100n },
    { ttl: '18446744073709551615', seconds: -1n },
  ]) {
    await world.ask('PUT', '/v2/keys/a', { form: `ttl=${ttl}` })
    const off = (world.proposed.at(-1)?.Expiration ?? 0n) - nowNs - seconds * 1_000_000_000n
    assert.ok(off >= -1_000_000n && off < 60_000_000_000n, `${ttl}: ${off}`)
  }
  await world.ask('PUT', '/v2/keys/a', { form: 'ttl=10000000000' })
  assert.ok((world.proposed.at(-1)?.Expiration ?? 1n) < 0n, 'as in etcd beyond 64 bits')
})

void test('noValueOnSuccess leaves the nodes out', async (t) => {
  const world = await V2World.open(t)
  const ask = async (method: string, form: string): Promise<string> => {
    const path = method === 'DELETE' ? `/v2/keys/a?${form}` : '/v2/keys/a'
    return (await world.ask(method, path, { form: `${form}&noValueOnSuccess=true` })).body
  }
  assert.equal(await ask('PUT', 'value=1'), '{"action":"set"}\n')
  assert.equal(await ask('PUT', 'value=2&prevExist=true'), '{"action":"update"}\n')
  assert.equal(await ask('PUT', 'value=3&prevValue=2'), '{"action":"compareAndSwap"}\n')
  assert.match(await ask('DELETE', 'prevValue=3&noValueOnSuccess=true'), /"prevNode"/)
  assert.equal((await world.ask('POST', '/v2/keys/b?noValueOnSuccess=1')).body, '{"action":"create"}\n')
})

void test('bodies that are too long, and those of other types', async (t) => {
  const world = await V2World.open(t)
  const long = await world.ask('PUT', '/v2/keys/a', { form: `value=${'x'.repeat(10 * 1024 * 1024)}` })
  assert.deepEqual([long.status, long.body.includes('"cause":"http: POST too large"')], [400, true])
  const other = await world.ask('PUT', '/v2/keys/a?value=query', { json: 'value=body' })
  assert.match(other.body, /"value":"query"/)
  const bad = await world.ask('PUT', '/v2/keys/a', { form: 'value=1', headers: { 'Content-Type': '/' } })
  assert.match(bad.body, /"cause":"mime: no media type"/)
})

void test('wrong methods and unknown paths', async (t) => {
  const world = await V2World.open(t)
  const patch = await world.ask('PATCH', '/v2/keys/a')
  assert.deepEqual(
    [patch.status, patch.headers.allow, patch.body, patch.headers['x-etcd-cluster-id']],
    [405, 'HEAD,GET,PUT,POST,DELETE', 'Method Not Allowed\n', undefined],
  )
  const options = await world.ask('OPTIONS', '/v2/keys/a')
  assert.deepEqual([options.status, options.body], [200, ''])
  for (const path of ['/v2', '/v2/', '/v2/keysx', '/v2/stats', '/v2/stats/self/', '/v2/machines/'])
    assert.equal((await world.ask('GET', path)).body, '404 page not found\n')
  const cleaned = await world.ask('PUT', '/v2//keys/a/../b?x=1')
  assert.deepEqual([cleaned.status, cleaned.headers.location], [301, '/v2/keys/b?x=1'])
  const bad = await world.ask('GET', '/v2/keys/%zz')
  assert.deepEqual(
    [bad.status, bad.body, bad.headers['access-control-allow-origin']],
    [400, '400 Bad Request', undefined],
  )
})

void test('a large directory is answered in parts, whole', async (t) => {
  const world = await V2World.open(t)
  for (let i = 0; i < 5000; i++) world.store.set(`/1/dir/${i}`, { value: 'x'.repeat(50) })
  const { status, body } = await world.ask('GET', '/v2/keys/?recursive=true&sorted=true')
  assert.equal(status, 200)
  const { node } = JSON.parse(body) as { node: { nodes: { nodes: { key: string }[] }[] } }
  const keys = node.nodes[0]?.nodes.map(({ key }) => key)
  assert.deepEqual(keys, Array.from({ length: 5000 }, (_, i) => `/dir/${i}`).sort())
})

void test('other work comes in between the parts, however fast the client reads', async (t) => {
  const world = await V2World.open(t)
  for (let i = 0; i < 5000; i++) world.store.set(`/1/dir/${i}`, { value: 'x'.repeat(50) })
  let turn = 0
  let isAnswered = false
  const count = (): void => {
    turn++
    if (!isAnswered) setImmediate(count)
  }
  const turnsOfParts: number[] = []
  const observed = (parts: Iterator<string>): Iterator<string> => ({
    next: () => {
      turnsOfParts.push(turn)
      return parts.next()
    },
  })
  const read = world.store.read.bind(world.store)
  world.store.read = (...asked) => {
    const reading = read(...asked)
    return { ...reading, rest: reading.rest && observed(reading.rest) }
  }
  count()
  await world.ask('GET', '/v2/keys/dir')
  isAnswered = true
  assert.ok(turnsOfParts.length > 3)
  assert.equal(new Set(turnsOfParts).size, turnsOfParts.length)
})
