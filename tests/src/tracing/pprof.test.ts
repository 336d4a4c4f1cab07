import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { Session } from 'node:inspector/promises'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { Client } from '@etcd-ts/client'
import { startMember } from '@etcd-ts/server'
import { ServerProcess, eventually, findProgram, freeAfter, makeTempDir, tier } from '@etcd-ts/testkit'
import { Profile } from 'pprof-format'

const flags = ['--enable-pprof', '--bcrypt-cost=4']

/** Keeps the member busy until `work` is done. */
async function underLoad<Result>({ clientUrl }: ServerProcess, work: Promise<Result>): Promise<Result> {
  const done = new AbortController()
  const result = work.finally(() => done.abort())
  while (!done.signal.aborted) await (await fetch(`${clientUrl}/metrics`)).text()
  return result
}

/** The heap is sampled at random, about every 512 KiB. The v2 store keeps these 20 MB on it. */
async function fillHeap({ clientUrl }: ServerProcess): Promise<void> {
  const body = new URLSearchParams({ value: 'v'.repeat(100_000) })
  for (let i = 0; i < 200; i++)
    await (await fetch(`${clientUrl}/v2/keys/${i}`, { method: 'PUT', body })).text()
}

void test('--enable-pprof', async (t) => {
  const server = await ServerProcess.start(t, { flags })
  const get = (name: string, init?: RequestInit) => fetch(`${server.clientUrl}/debug/pprof/${name}`, init)

  await t.test("profiles have samples in the server's functions", async () => {
    await fillHeap(server)
    for (const [name, unit] of Object.entries({ 'profile?seconds=1': 'nanoseconds', heap: 'bytes' })) {
      const response = await underLoad(server, get(name))
      const { sample, stringTable } = Profile.decode(gunzipSync(await response.arrayBuffer()))
      assert.ok(sample.length > 0 && stringTable.strings.includes(unit))
      assert.ok(stringTable.strings.some((text) => text.endsWith('server.js')))
    }
  })

  await t.test('one CPU profile runs at a time, and ends when its client leaves', async () => {
    const leaving = new AbortController()
    const both = [1, 2].map(() => get('profile?seconds=600', { signal: leaving.signal }))
    assert.equal((await Promise.race(both)).status, 409)
    leaving.abort()
    await eventually(
      'the next profile',
      60_000,
      async () => (await get('profile?seconds=0.01')).ok || undefined,
    )
  })

  await t.test('invalid requests are rejected', async () => {
    for (const seconds of ['0', '-1', 'x', '601'])
      assert.equal((await get(`profile?seconds=${seconds}`)).status, 400)
    assert.equal((await get('goroutine')).status, 404)
  })

  await t.test('with authentication, only root gets profiles', async () => {
    const client = await Client.connect({ endpoints: [server.endpoint] })
    freeAfter(t, () => client.close())
    for (const name of ['root', 'alice']) await client.auth.userAdd({ name, password: 'pw' })
    await client.auth.userGrantRole({ user: 'root', role: 'root' })
    await client.auth.authEnable()
    for (const [user, status] of Object.entries({ '': 401, 'alice:pw': 401, 'root:x': 401, 'root:pw': 200 }))
      assert.equal(
        (await get('heap', { headers: { authorization: user && `Basic ${btoa(user)}` } })).status,
        status,
      )
  })

  await t.test('without the flag there are none', async () => {
    server.flags = []
    await server.restart()
    assert.equal((await get('heap')).status, 404)
  })
})

void test("an embedded member's heap profile outlasts that of its application", async (t) => {
  const member = await startMember({ enablePprof: true })
  freeAfter(t, () => member.close())
  const session = new Session()
  session.connect()
  await session.post('HeapProfiler.startSampling')
  await session.post('HeapProfiler.stopSampling')
  session.disconnect()
  assert.equal((await fetch(`${member.endpoints[0]}/debug/pprof/heap`)).status, 200)
})

// Go compiles the tool when it is first used.
void test('go tool pprof reads the profiles', tier('long'), async (t) => {
  const server = await ServerProcess.start(t, { flags })
  const go = findProgram('go') ?? '/usr/local/go/bin/go'
  const env = { ...process.env, PPROF_TMPDIR: makeTempDir(t) }
  const top = (name: string) =>
    promisify(execFile)(go, ['tool', 'pprof', '-top', `${server.clientUrl}/debug/pprof/${name}`], { env })
  await fillHeap(server)
  assert.match((await top('heap')).stdout, /Type: inuse_space.*% of [1-9][\d.]*[kM]B total/s)
  assert.match((await underLoad(server, top('profile?seconds=2'))).stdout, /Type: cpu.*handleMetrics/s)
})
