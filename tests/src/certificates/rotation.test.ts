// Programs that connect to members pick up rotated files, like the members themselves.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient, ServerProcess, freeAfter, makeTempDir, ourCtlCommand } from '@etcd-ts/testkit'
import { startGrpcProxy } from '../common/proxies.ts'
import { RunningCtl } from '../ctl/running-ctl.ts'
import { namelessSetUp } from './set-ups.ts'

void test('the gRPC proxy and `etcdctl watch` reconnect after their certificate and CA are replaced', async (t) => {
  const directory = makeTempDir(t, 'rotation')
  const tls = {
    caFile: join(directory, 'ca.crt'),
    certFile: join(directory, 'leaf.crt'),
    keyFile: join(directory, 'leaf.key'),
  }
  const rotate = (): void => {
    const { trusted, cert, key } = namelessSetUp()
    writeFileSync(tls.caFile, trusted)
    writeFileSync(tls.certFile, cert)
    writeFileSync(tls.keyFile, key)
  }
  rotate()
  const member = await ServerProcess.start(t, { tls })
  const flags = [`--cacert=${tls.caFile}`, `--cert=${tls.certFile}`, `--key=${tls.keyFile}`]
  const args = [`--endpoints=${member.endpoint}`, ...flags, 'watch', 'key', '--rev=1']
  const watch = new RunningCtl(t, ourCtlCommand(), args)
  const proxied = new GrpcClient(await startGrpcProxy(t, [member], flags))
  freeAfter(t, () => proxied.close())
  const putAndWatch = async (value: string): Promise<void> => {
    await proxied.call(etcdserverpb.KVService.Put, { key: Buffer.from('key'), value: Buffer.from(value) })
    await watch.printed(value)
  }
  await putAndWatch('before')

  await member.stop()
  rotate()
  await member.start()
  await putAndWatch('after')
  assert.ok(watch.running)
})
