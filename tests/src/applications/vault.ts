import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { type Scope, makeTempDir, reservePort } from '@etcd-ts/testkit'
import { skipWithoutPackage, startIn, startMember, untilStatus } from './application.ts'

async function startVault(scope: Scope, etcdUrl: string) {
  const address = `127.0.0.1:${await reservePort(scope)}`
  const clusterAddress = `127.0.0.1:${await reservePort(scope)}`
  const directory = makeTempDir(scope, 'vault')
  const config = {
    storage: { etcd: { address: etcdUrl, ha_enabled: 'true', lock_timeout: '5s' } },
    listener: { tcp: { address, cluster_address: clusterAddress, tls_disable: true } },
    api_addr: `http://${address}`,
    cluster_addr: `https://${clusterAddress}`,
    disable_mlock: true,
  }
  writeFileSync(join(directory, 'vault.json'), JSON.stringify(config))
  // Vault's Snowflake driver may otherwise query cloud metadata services and start a D-Bus daemon.
  const variables = { SNOWFLAKE_DISABLE_PLATFORM_DETECTION: 'true', DBUS_SESSION_BUS_ADDRESS: 'disabled:' }
  const program = startIn(scope, directory, ['vault', 'server', '-config=vault.json'], variables)
  return { program, api: `http://${address}/v1` }
}

void test('a standby Vault takes over with the secrets', { skip: skipWithoutPackage('vault') }, async (t) => {
  const { member } = await startMember(t)
  const post = (body: object) => ({ method: 'POST', body: JSON.stringify(body) })

  const active = await startVault(t, member.clientUrl)
  const init = await untilStatus(
    200,
    `${active.api}/sys/init`,
    post({ secret_shares: 1, secret_threshold: 1 }),
  )
  const { keys, root_token: token } = JSON.parse(init) as { keys: string[]; root_token: string }
  const headers = { 'x-vault-token': token }
  await untilStatus(200, `${active.api}/sys/unseal`, post({ key: keys[0] }))
  await untilStatus(204, `${active.api}/sys/mounts/kv`, { headers, ...post({ type: 'kv' }) })
  await untilStatus(204, `${active.api}/kv/greeting`, { headers, ...post({ text: 'hello' }) })

  const standby = await startVault(t, member.clientUrl)
  await untilStatus(200, `${standby.api}/sys/unseal`, post({ key: keys[0] }))
  await untilStatus(429, `${standby.api}/sys/health`) // the status of a standby
  await active.program.kill()
  await untilStatus(200, `${standby.api}/sys/health`)
  assert.match(await untilStatus(200, `${standby.api}/kv/greeting`, { headers }), /"text":"hello"/)
})
