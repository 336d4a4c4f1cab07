import assert from 'node:assert/strict'
import { Resolver } from 'node:dns/promises'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeTempDir, reservePort } from '@etcd-ts/testkit'
import { WAIT_MS, skipWithoutPackage, startIn, startMember } from './application.ts'

void test('CoreDNS serves the records in its keys', { skip: skipWithoutPackage('coredns') }, async (t) => {
  const { member, etcd } = await startMember(t)
  const directory = makeTempDir(t, 'coredns')
  const port = await reservePort(t)
  const corefile = `example.test:${port} {
    bind 127.0.0.1
    etcd {
      endpoint ${member.clientUrl}
    }
  }`
  writeFileSync(join(directory, 'Corefile'), corefile)
  await startIn(t, directory, ['coredns']).log.waitFor(/CoreDNS-/, { timeoutMs: WAIT_MS })
  const resolver = new Resolver()
  resolver.setServers([`127.0.0.1:${port}`])

  const web = '/skydns/test/example/web'
  await etcd.put(`${web}/a`, JSON.stringify({ host: '192.0.2.1', port: 8080 }))
  await etcd.put(`${web}/b`, JSON.stringify({ host: '192.0.2.2', port: 8081 }))
  assert.deepEqual((await resolver.resolve4('web.example.test')).toSorted(), ['192.0.2.1', '192.0.2.2'])
  assert.equal((await resolver.resolveSrv('b.web.example.test'))[0]?.port, 8081)
  await etcd.delete(`${web}/a`)
  await assert.rejects(resolver.resolve4('a.web.example.test'), { code: 'ENOTFOUND' })
})
