import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ServerProcess, makeTempDir } from '@etcd-ts/testkit'

const PASSWORD = 'a secret of root'

for (const variable of ['ETCD_ROOT_PASSWORD', 'ETCD_ROOT_PASSWORD_FILE']) {
  void test(`${variable} closes the store`, async (t) => {
    const file = join(makeTempDir(t), 'password')
    writeFileSync(file, `${PASSWORD}\n`)
    const env = { [variable]: variable.endsWith('_FILE') ? file : PASSWORD }
    const server = await ServerProcess.start(t, { env, flags: ['--bcrypt-cost=4'] })
    const post = (path: string, body: object): Promise<Response> =>
      fetch(`${server.clientUrl}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
    assert.match(await (await post('kv/put', { key: 'YQ==' })).text(), /user name is empty/)
    assert.equal((await post('auth/authenticate', { name: 'root', password: PASSWORD })).status, 200)
    assert.ok(!server.log.lines.join().includes(PASSWORD))
  })
}
