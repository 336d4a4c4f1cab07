import assert from 'node:assert/strict'
import { test } from 'node:test'
import { prefix } from '@etcd-ts/client'
import { makeTempDir, reservePort } from '@etcd-ts/testkit'
import { skipWithoutPackage, startIn, startMember, untilStatus } from './application.ts'

void test('Traefik follows the routes in its keys', { skip: skipWithoutPackage('traefik') }, async (t) => {
  const { member, etcd } = await startMember(t)
  const router = 'traefik/http/routers/member'
  await etcd.put('traefik/http/services/member/loadbalancer/servers/0/url', member.clientUrl)
  await etcd.put(`${router}/service`, 'member')
  await etcd.put(`${router}/rule`, 'Path(`/version`)')

  const address = `127.0.0.1:${await reservePort(t)}`
  startIn(t, makeTempDir(t, 'traefik'), [
    'traefik',
    `--entrypoints.web.address=${address}`,
    `--providers.etcd.endpoints=${member.endpoint}`,
    '--global.checknewversion=false',
    '--global.sendanonymoususage=false',
  ])
  assert.match(await untilStatus(200, `http://${address}/version`), /etcdserver/)

  await member.kill()
  await member.start()
  await etcd.put(`${router}/rule`, 'Path(`/health`)')
  await untilStatus(200, `http://${address}/health`)
  await etcd.deleteAll(prefix(router))
  await untilStatus(404, `http://${address}/health`)
})
