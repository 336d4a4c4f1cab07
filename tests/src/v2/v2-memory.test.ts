// @tier long
// A member with a small heap survives whatever clients write to the v2 API, and starts again afterwards.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type HttpAnswer, HttpClient, ServerProcess, freeAfter } from '@etcd-ts/testkit'

const FORM = { 'content-type': 'application/x-www-form-urlencoded' }
const VALUE = 'v'.repeat(1_000_000)

void test('overwrites, deep keys and a full v2 store do not exhaust a heap of 96 MiB', async (t) => {
  // The young generation counts towards the heap's limit, and its default size depends on the version of Node.
  const env = { NODE_OPTIONS: '--max-old-space-size=96 --max-semi-space-size=4' }
  const server = await ServerProcess.start(t, { env })
  const http = new HttpClient(server.clientUrl)
  freeAfter(t, () => http.close())
  const put = (key: string, value = VALUE): Promise<HttpAnswer> =>
    http.send('PUT', `/v2/keys/${key}?noValueOnSuccess=true`, `value=${value}`, FORM)
  const assertFull = ({ status, body }: HttpAnswer): void => {
    assert.equal(status, 400, body)
    assert.match(body, /The v2 store is full.*delete v2 keys.*max-old-space-size/)
  }

  for (let i = 0; i < 100; i++) assert.equal((await put('one')).status, i === 0 ? 201 : 200)
  assertFull(await put(`${'d/'.repeat(7000)}deep`, ''))

  const responses = await Promise.all(Array.from({ length: 32 }, (_, i) => put(`many/${i}`)))
  const stored = responses.flatMap(({ status }, i) => (status === 201 ? [i] : []))
  assert.ok(stored.length > 20 && stored.length < 30, `${stored.length} keys`)
  for (const response of responses) if (response.status !== 201) assertFull(response)
  assert.equal((await put('one')).status, 200, 'an overwrite needs no room')

  await server.kill()
  await server.start()
  const { node } = JSON.parse((await http.get(`/v2/keys/many/${stored.at(-1)}?quorum=true`)).body) as {
    node: { value: string }
  }
  assert.ok(node.value === VALUE)
  assertFull(await put('another'))
  assert.equal((await http.send('DELETE', '/v2/keys/many?recursive=true', '')).status, 200)
  assert.equal((await put('another')).status, 201)

  // A listing of users repeats their roles, and this one is larger than the heap.
  const role = { role: 'r', permissions: { kv: { read: [VALUE] } } }
  const user = { user: 'u', password: 'p', roles: Array.from({ length: 100 }, () => 'r') }
  assert.equal((await http.send('PUT', '/v2/auth/roles/r', JSON.stringify(role))).status, 201)
  assert.equal((await http.send('PUT', '/v2/auth/users/u', JSON.stringify(user))).status, 200)
  const { users } = JSON.parse((await http.get('/v2/auth/users')).body) as { users: { roles: unknown[] }[] }
  assert.equal(users[0]!.roles.length, user.roles.length)
})
