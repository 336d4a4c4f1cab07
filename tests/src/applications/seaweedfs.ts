import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { prefix } from '@etcd-ts/client'
import { makeTempDir, reservePort } from '@etcd-ts/testkit'
import { skipWithoutPackage, startIn, startMember, untilStatus } from './application.ts'

const skip = skipWithoutPackage('weed', 'seaweedfs')

void test('the SeaweedFS filer keeps its directories in keys', { skip }, async (t) => {
  const { member, etcd } = await startMember(t)
  const directory = makeTempDir(t, 'seaweedfs')
  const store = `[etcd]\nenabled = true\nservers = "${member.endpoint}"\nkey_prefix = "seaweedfs."\n`
  writeFileSync(join(directory, 'filer.toml'), store)
  const port = await reservePort(t)
  const flags = ['-dir=.', '-ip=127.0.0.1', '-master.telemetry=false', '-filer', `-filer.port=${port}`]
  for (const name of [
    'master.port',
    'master.port.grpc',
    'volume.port',
    'volume.port.grpc',
    'filer.port.grpc',
  ]) {
    flags.push(`-${name}=${await reservePort(t)}`)
  }
  startIn(t, directory, ['weed', 'server', '-ip.bind=127.0.0.1', '-filer.localSocket=filer.sock', ...flags])

  const folder = `http://127.0.0.1:${port}/folder`
  for (const name of ['a', 'b']) await untilStatus(201, `${folder}/${name}`, { method: 'PUT', body: name })
  await untilStatus(204, `${folder}/c?mv.from=/folder/a`, { method: 'POST' })
  await untilStatus(204, `${folder}/b`, { method: 'DELETE' })
  assert.equal(await untilStatus(200, `${folder}/c`), 'a')
  const listing = await untilStatus(200, `${folder}/`, { headers: { accept: 'application/json' } })
  assert.deepEqual(listing.match(/(?<="FullPath":")[^"]*/g), ['/folder/c'])
  assert.equal(await etcd.count(prefix('seaweedfs./folder')), 1)
})
