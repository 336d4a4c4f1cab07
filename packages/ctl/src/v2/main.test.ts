import assert from 'node:assert/strict'
import { test } from 'node:test'
import { run } from '../main.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { startStubMember, type StubAnswer } from '../testing/stub-v2-member.ts'

const NODE = {
  key: '/k',
  value: 'a<b\n',
  modifiedIndex: 7,
  createdIndex: 5,
  ttl: 3,
  expiration: '2026-01-02T03:04:05Z',
}
const PREVIOUS = { key: '/k', value: 'old', modifiedIndex: 5, createdIndex: 5 }
const INDEX = { 'X-Etcd-Index': '9' }
const written: StubAnswer = { headers: INDEX, body: { action: 'set', node: NODE, prevNode: PREVIOUS } }
const deleted: StubAnswer = {
  headers: INDEX,
  body: { action: 'delete', node: { key: '/k', modifiedIndex: 8, createdIndex: 5 }, prevNode: PREVIOUS },
}

/** Runs a command line with `ETCDCTL_API=2`. */
async function call(
  args: readonly string[],
  { env = {}, input = '' }: { env?: Record<string, string>; input?: string } = {},
): Promise<{ exit: number; stdout: string; stderr: string }> {
  const io = new MemoryIo({ ETCDCTL_API: '2', ...env }, input)
  const exit = await run(args, io)
  return { exit, stdout: io.stdout, stderr: io.stderr }
}

function printed(stdout: string): { exit: number; stdout: string; stderr: string } {
  return { exit: 0, stdout, stderr: '' }
}

for (const { format, set, rm } of [
  { format: 'simple', set: 'a<b\n\n', rm: 'PrevNode.Value: old\n' },
  {
    format: 'extended',
    set: 'Key: /k\nCreated-Index: 5\nModified-Index: 7\nPrevNode.Value: old\nTTL: 3\nIndex: 9\n\na<b\n\n',
    rm: 'Key: /k\nCreated-Index: 5\nModified-Index: 8\nPrevNode.Value: old\nTTL: 0\nIndex: 9\n',
  },
  {
    format: 'json',
    set:
      '{"action":"set","node":{"key":"/k","value":"a\\u003cb\\n","nodes":null,"createdIndex":5,"modifiedIndex":7,' +
      '"expiration":"2026-01-02T03:04:05Z","ttl":3},"prevNode":{"key":"/k","value":"old","nodes":null,' +
      '"createdIndex":5,"modifiedIndex":5}}\n',
    rm:
      '{"action":"delete","node":{"key":"/k","value":"","nodes":null,"createdIndex":5,"modifiedIndex":8},' +
      '"prevNode":{"key":"/k","value":"old","nodes":null,"createdIndex":5,"modifiedIndex":5}}\n',
  },
]) {
  void test(`responses as ${format}`, async (t) => {
    const { url } = await startStubMember(t, ({ method }) => (method === 'DELETE' ? deleted : written))
    const globals = ['--no-sync', '--endpoints', url, '-o', format]
    assert.deepEqual(await call([...globals, 'set', '/k', 'v']), printed(set))
    assert.deepEqual(await call([...globals, 'rm', '/k']), printed(rm))
  })
}

void test('an unknown format is reported after the request, which still succeeds', async (t) => {
  const { url, requests } = await startStubMember(t, () => written)
  const { exit, stderr } = await call(['--no-sync', '--endpoints', url, '-o', 'xml', 'set', 'k', 'v'])
  assert.deepEqual([exit, stderr, requests.length], [0, 'Unsupported output format: xml\n', 1])
})

for (const { words, sent, input } of [
  { words: 'set k v', sent: ['PUT', '/v2/keys/k', 'value=v'] },
  { words: 'set k', input: 'a line\n', sent: ['PUT', '/v2/keys/k', 'value=a+line%0A'] },
  { words: 'set --ttl 5 k v', sent: ['PUT', '/v2/keys/k', 'ttl=5&value=v'] },
  { words: 'set --ttl -5 k v', sent: ['PUT', '/v2/keys/k', 'value=v'] },
  {
    words: 'set /k v --swap-with-value o --swap-with-index -1',
    sent: ['PUT', '/v2/keys/k?prevIndex=18446744073709551615&prevValue=o', 'value=v'],
  },
  { words: 'mk k v', sent: ['PUT', '/v2/keys/k?prevExist=false', 'value=v'] },
  { words: 'mk --in-order --ttl 2 k v', sent: ['POST', '/v2/keys/k', 'ttl=2&value=v'] },
  { words: 'update k v', sent: ['PUT', '/v2/keys/k?prevExist=true', 'value=v'] },
  { words: 'mkdir k', sent: ['PUT', '/v2/keys/k?dir=true&prevExist=false', ''] },
  { words: 'setdir --ttl 2 k', sent: ['PUT', '/v2/keys/k?dir=true', 'ttl=2'] },
  { words: 'updatedir k', sent: ['PUT', '/v2/keys/k?dir=true&prevExist=true', ''] },
  { words: 'get -q --sort k/', sent: ['GET', '/v2/keys/k/?quorum=true&recursive=false&sorted=true', ''] },
  { words: 'ls', sent: ['GET', '/v2/keys/?quorum=false&recursive=false&sorted=false', ''] },
  { words: 'ls k -r -q', sent: ['GET', '/v2/keys/k?quorum=true&recursive=true&sorted=false', ''] },
  {
    words: 'rm --dir -r --with-value o --with-index 3 k',
    sent: ['DELETE', '/v2/keys/k?dir=true&prevIndex=3&prevValue=o&recursive=true', ''],
  },
  { words: 'rmdir k', sent: ['DELETE', '/v2/keys/k?dir=true', ''] },
  {
    words: 'user grant --roles a,b u --roles c',
    sent: ['PUT', '/v2/auth/users/u', '{"user":"u","roles":null,"grant":["a,b","c"]}'],
  },
  { words: 'watch k', sent: ['GET', '/v2/keys/k?recursive=false&wait=true&waitIndex=0', ''] },
  {
    words: 'watch -r --after-index 3 k',
    sent: ['GET', '/v2/keys/k?recursive=true&wait=true&waitIndex=4', ''],
  },
]) {
  void test(`the request of ${words}`, async (t) => {
    const { url, requests } = await startStubMember(t, () => written)
    const options = input === undefined ? {} : { input }
    const { exit } = await call(['--no-sync', '--endpoints', url, ...words.split(' ')], options)
    assert.equal(exit, 0)
    assert.deepEqual(
      requests.map(({ method, target, body }) => [method, target, body]),
      [sent],
    )
  })
}

for (const { roles, line } of [
  { roles: [], line: 'Roles: ' },
  { roles: ['a'], line: 'Roles:  a' },
  { roles: ['a', 'b', 'c'], line: 'Roles:    a b c' },
]) {
  void test(`user get prints ${roles.length} roles with the blanks of etcdctl`, async (t) => {
    const user = { user: 'u', roles: roles.map((role) => ({ role })) }
    const { url } = await startStubMember(t, () => ({ body: user }))
    const response = await call(['--no-sync', '--endpoints', url, 'user', 'get', 'u'])
    assert.deepEqual(response, printed(`User: u\n${line}\n`))
  })
}

void test('ls shows what is in a directory, parents first', async (t) => {
  const nodes = [
    { key: '/d/b', dir: true, nodes: [{ key: '/d/b/c', value: '1' }] },
    { key: '/d/a', value: '2' },
  ]
  const { url } = await startStubMember(t, () => ({
    body: { action: 'get', node: { key: '/d', dir: true, nodes } },
  }))
  assert.deepEqual(
    await call(['--no-sync', '--endpoints', url, 'ls', '-p', '/d']),
    printed('/d/b/\n/d/b/c\n/d/a\n'),
  )
})

void test('watch resumes after the last event, skips directories, and retries after an empty response', async (t) => {
  const changes: StubAnswer[] = [
    { body: { action: 'set', node: { key: '/d', dir: true, modifiedIndex: 4 } } },
    { body: '' },
    { body: { action: 'set', node: { key: '/d/k', value: 'v', modifiedIndex: 6 } } },
  ]
  const { url, requests } = await startStubMember(t, () => changes.shift() ?? 'silence')
  const { exit, stdout } = await call(['--no-sync', '--endpoints', url, 'watch', '-r', '/d'])
  assert.deepEqual([exit, stdout], [0, '[set] /d/k\nv\n'])
  const asked = requests.map(({ target }) => /waitIndex=(\d+)/.exec(target)?.[1])
  assert.deepEqual(asked, ['0', '5', '5'])
})

const refused = { errorCode: 100, message: 'Key not found', cause: '/k', index: 4 }
const NOT_ETCD = 'client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint'

for (const { name, response, exit, stderr } of [
  {
    name: 'an error response',
    response: { status: 404, body: refused },
    exit: 4,
    stderr: 'Error:  100: Key not found (/k) [4]\n',
  },
  {
    name: 'a response that is not from etcd',
    response: { status: 404, body: '404 page not found\n' },
    exit: 4,
    stderr: `Error:  ${NOT_ETCD}\n`,
  },
  { name: 'no body', response: {}, exit: 4, stderr: 'Error:  client: response body is empty\n' },
  {
    name: 'a directory',
    response: { body: { action: 'get', node: { key: '/k', dir: true } } },
    exit: 1,
    stderr: '/k: is a directory\n',
  },
]) {
  void test(`get of ${name}`, async (t) => {
    const { url } = await startStubMember(t, () => response)
    assert.deepEqual(await call(['--no-sync', '--endpoints', url, 'get', '/k']), { exit, stdout: '', stderr })
  })
}

for (const { status, text } of [
  { status: 500, text: 'has no leader' },
  { status: 502, text: 'returns server error [Bad Gateway]' },
]) {
  void test(`an endpoint that responds with ${status} counts as failed`, async (t) => {
    const { url } = await startStubMember(t, () => ({ status, body: refused }))
    const line = `error #0: client: etcd member ${url} ${text}\n`
    assert.deepEqual(await call(['--no-sync', '--endpoints', url, 'get', '/k']), {
      exit: 4,
      stdout: '',
      stderr: `Error:  client: etcd cluster is unavailable or misconfigured; ${line}\n${line}\n`,
    })
  })
}

void test('a request fails over to the next endpoint unless it is not idempotent', async (t) => {
  const down = await startStubMember(t, () => ({ status: 503 }))
  const up = await startStubMember(t, () => written)
  const globals = ['--no-sync', '--endpoints', `${down.url},${up.url}`]
  // Endpoints are shuffled on each run, so repeat until the failing one comes first.
  while (down.requests.length === 0)
    assert.deepEqual(await call([...globals, 'get', '/k']), printed('a<b\n\n'))
  const before = down.requests.length
  const once = { exit: 4, stdout: '', stderr: `Error:  client: etcd member ${down.url} has no leader\n` }
  while (down.requests.length === before) {
    const result = await call([...globals, 'mk', '/k', 'v'])
    assert.deepEqual(result, down.requests.length === before ? printed('a<b\n\n') : once)
  }
})

void test('the endpoints are synced from the cluster first', async (t) => {
  const member = await startStubMember(t, () => written)
  const first = await startStubMember(t, () => ({
    body: { members: [{ id: '1', clientURLs: [member.url] }] },
  }))
  const { exit, stderr } = await call(['--debug', '--endpoints', first.url, 'set', '/k', 'a "b"'])
  assert.equal(exit, 0)
  assert.equal(
    stderr,
    [
      `start to sync cluster using endpoints(${first.url})`,
      `cURL Command: curl -X GET ${first.url}/v2/members`,
      `got endpoints(${member.url}) after sync`,
      `Cluster-Endpoints: ${member.url}`,
      `cURL Command: curl -X PUT ${member.url}/v2/keys/k -d "value=a+%22b%22"`,
      '',
    ].join('\n'),
  )
  assert.equal(member.requests.length, 1)
})

void test('members without client URLs', async (t) => {
  const { url } = await startStubMember(t, () => ({ body: { members: [{ id: '1', clientURLs: [] }] } }))
  assert.deepEqual(await call(['--endpoints', url, 'ls']), {
    exit: 4,
    stdout: '',
    stderr:
      'etcd cluster has no published client endpoints.\n' +
      `Try '--no-sync' if you want to access non-published client endpoints(${url}).\n` +
      'Error:  client: no endpoints available\n',
  })
})

void test('the configured endpoints are kept if the member list fails', async (t) => {
  const { url } = await startStubMember(t, ({ target }) =>
    target === '/v2/members' ? { status: 401 } : written,
  )
  assert.deepEqual(await call(['--endpoints', url, 'set', '/k', 'v']), printed('a<b\n\n'))
})

void test('a redirect is followed', async (t) => {
  const there = await startStubMember(t, () => written)
  const here = await startStubMember(t, () => ({
    status: 307,
    headers: { Location: `${there.url}/v2/keys/k?x=1` },
  }))
  assert.deepEqual(await call(['--no-sync', '--endpoints', here.url, 'set', '/k', 'v']), printed('a<b\n\n'))
  assert.deepEqual(
    there.requests.map(({ method, target, body }) => [method, target, body]),
    [['PUT', '/v2/keys/k?x=1', 'value=v']],
  )
})

void test('a redirect loop', async (t) => {
  const { url, requests } = await startStubMember(t, () => ({ status: 307, headers: { Location: url } }))
  const { exit, stderr } = await call(['--no-sync', '--endpoints', url, 'get', '/k'])
  assert.equal(exit, 4)
  assert.match(stderr, /; error #0: client: too many redirects\n/)
  assert.equal(requests.length, 11)
})

void test('user and password go with every request', async (t) => {
  const { url, requests } = await startStubMember(t, ({ target }) =>
    target === '/v2/members' ? { body: { members: [{ id: '1', clientURLs: [url] }] } } : written,
  )
  await call(['--endpoints', url, '-u', 'root:a:b', 'set', '/k', 'v'])
  await call(['--endpoints', url, 'set', '/k', 'v'], { env: { ETCDCTL_USERNAME: 'eve:' } })
  await call(['--no-sync', '--endpoints', url.replace('//', '//a%40b:c@'), 'set', '/k', 'v'])
  const sent = requests.map(({ headers }) => headers.authorization)
  const basic = (text: string): string => `Basic ${Buffer.from(text).toString('base64')}`
  assert.deepEqual(sent, [basic('root:a:b'), basic('root:a:b'), basic('eve:'), basic('eve:'), basic('a@b:c')])
})

void test('a member that does not respond', async (t) => {
  const { url } = await startStubMember(t, () => 'silence')
  const late = `error #0: client: endpoint ${url} exceeded header timeout\n`
  assert.deepEqual(await call(['--endpoints', url, '--timeout', '50ms', 'get', '/k']), {
    exit: 4,
    stdout: '',
    stderr: `Error:  client: etcd cluster is unavailable or misconfigured; ${late}\n${late}\n`,
  })
  const total = ['--endpoints', url, '--timeout', '0', '--total-timeout', '50ms', 'get', '/k']
  const over = { stdout: '', stderr: 'Error:  context deadline exceeded\n' }
  assert.deepEqual(await call(total), { exit: 2, ...over })
  assert.deepEqual(await call(['--no-sync', ...total]), { exit: 4, ...over })
})

void test('a connection that is closed without a response', async (t) => {
  const { url } = await startStubMember(t, () => 'hang up')
  const { exit, stderr } = await call(['--endpoints', url, 'get', '/k'])
  assert.equal(exit, 4)
  assert.match(stderr, /; error #0: EOF\n/)
})

void test('a connection that is lost during a response', async (t) => {
  const { url } = await startStubMember(t, () => 'head alone')
  const { exit, stderr } = await call(['--no-sync', '--endpoints', url, 'watch', '/k'])
  assert.equal(exit, 4)
  assert.match(stderr, /; error #0: unexpected EOF\n/)
})

void test('a new password for a user that did not exist', async (t) => {
  const { url, requests } = await startStubMember(t, () => ({
    status: 201,
    body: { user: 'u', roles: null },
  }))
  const args = ['--no-sync', '--endpoints', url, 'user', 'passwd', 'u']
  assert.deepEqual(await call(args), { exit: 1, stdout: 'New password: \n', stderr: '\n' })
  assert.deepEqual(
    requests.map(({ method, target }) => [method, target]),
    [['PUT', '/v2/auth/users/u']],
  )
})

for (const { command, stdout } of [
  { command: 'user', stdout: 'User: \nRoles: \n' },
  { command: 'role', stdout: 'Role: \nKV Read:\nKV Write:\n' },
]) {
  void test(`${command} get of an empty name, which the server takes for a list`, async (t) => {
    const { url } = await startStubMember(t, () => ({ body: { [`${command}s`]: null } }))
    assert.deepEqual(await call(['--no-sync', '--endpoints', url, command, 'get', '']), printed(stdout))
  })
}

for (const { command, stderr } of [
  { command: 'user', stderr: 'Insufficient credentials\n' },
  { command: 'role', stderr: 'unexpected status code 401\n' },
]) {
  void test(`${command} list without permission`, async (t) => {
    const { url } = await startStubMember(t, () => ({
      status: 401,
      body: { message: 'Insufficient credentials' },
    }))
    assert.deepEqual(await call(['--no-sync', '--endpoints', url, command, 'list']), {
      exit: 1,
      stdout: '',
      stderr,
    })
  })
}

void test('where no member listens', async () => {
  const line = 'error #0: dial tcp 127.0.0.1:1: connect: connection refused\n'
  const stderr = `Error:  client: etcd cluster is unavailable or misconfigured; ${line}\n${line}\n`
  const args = ['--endpoints', 'http://127.0.0.1:1', 'mkdir']
  assert.deepEqual(await call(args), { exit: 2, stdout: '', stderr })
})

for (const { name, env, asked } of [
  { name: 'ETCDCTL_ENDPOINTS before ETCDCTL_ENDPOINT', env: ['ENDPOINTS', 'ENDPOINT'], asked: 0 },
  { name: 'ETCDCTL_ENDPOINT before ETCDCTL_PEERS', env: ['PEERS', 'ENDPOINT'], asked: 1 },
  { name: 'ETCDCTL_PEERS', env: ['PEERS'], asked: 0 },
]) {
  void test(`the endpoints of ${name}`, async (t) => {
    const members = await Promise.all(env.map(() => startStubMember(t, () => written)))
    const variables = Object.fromEntries(env.map((variable, i) => [`ETCDCTL_${variable}`, members[i]!.url]))
    assert.equal((await call(['--no-sync', 'set', '/k', 'v'], { env: variables })).exit, 0)
    assert.deepEqual(
      members.map(({ requests }) => requests.length),
      env.map((_, i) => (i === asked ? 1 : 0)),
    )
  })
}

for (const { args, stderr } of [
  {
    args: ['--endpoints', '127.0.0.1:2379'],
    stderr: 'parse "127.0.0.1:2379": first path segment in URL cannot contain colon\n',
  },
  { args: ['--cert-file', 'c'], stderr: 'KeyFile and CertFile must both be present[key: , cert: c]\n' },
  { args: ['--ca-file', 'no/such/file'], stderr: 'open no/such/file: no such file or directory\n' },
]) {
  void test(`settings that cannot be used: ${args.join(' ')}`, async () => {
    assert.deepEqual(await call([...args, 'ls']), { exit: 1, stdout: '', stderr })
  })
}

for (const { endpoint, exit = 4, text } of [
  { endpoint: 'localhost:2379', text: 'unsupported protocol scheme "localhost"' },
  { endpoint: '/only/a/path', text: 'http: no Host in request URL' },
  { endpoint: 'http://a:65536', exit: 2, text: 'dial tcp: address 65536: invalid port' },
]) {
  void test(`an invalid endpoint: ${endpoint}`, async () => {
    const { exit: actual, stderr } = await call(['--endpoints', endpoint, 'ls'])
    assert.equal(actual, exit)
    assert.ok(stderr.includes(`; error #0: ${text}\n`), stderr)
  })
}

void test('cluster-health has no total timeout', async (t) => {
  const { url } = await startStubMember(t, ({ target }) => ({
    body: target === '/health' ? { health: 'true' } : { members: [{ id: '1', clientURLs: [url] }] },
  }))
  const { exit, stdout } = await call(['--endpoints', url, '--total-timeout', '0', 'cluster-health'])
  assert.equal(exit, 0)
  assert.equal(stdout, `member 1 is healthy: got healthy result from ${url}\ncluster is healthy\n`)
})
