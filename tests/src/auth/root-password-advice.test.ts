import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ServerProcess } from '@etcd-ts/testkit'

void test('following the advice about ETCD_ROOT_PASSWORD closes the store', async (t) => {
  const post = (server: ServerProcess, path: string, body: object): Promise<Response> =>
    fetch(`${server.clientUrl}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
  const first = await ServerProcess.start(t, { env: { ETCD_ROOT_PASSWORD: 'secret' } })
  const line = first.log.lines.find((each) => each.includes('ETCD_ROOT_PASSWORD'))!
  const { advice } = JSON.parse(line) as { advice: string }
  await first.stop()

  const settings = [...advice.matchAll(/(ETCD_\w+)(?:=(\w+))?/g)]
  const env = Object.fromEntries(settings.map(([, name, value = 'secret']) => [name!, value]))
  const ports = { client: first.clientPort, peer: first.peerPort }
  const second = await ServerProcess.start(t, { env, ports, dataDir: first.dataDir })
  assert.match(await (await post(second, 'kv/put', { key: 'YQ==' })).text(), /user name is empty/)
  assert.equal((await post(second, 'auth/authenticate', { name: 'root', password: 'secret' })).status, 200)
})
