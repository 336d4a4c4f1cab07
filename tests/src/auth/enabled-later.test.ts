// Authentication is enabled after a client with a password and a certificate has connected.
import { readFileSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { GrpcClient, ServerProcess, findEtcd, freeAfter, ourServer, skipWithout } from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'
import { QUICK_PASSWORDS, enableAuth } from './users.ts'

const key = Buffer.from('key')
/** Without a token, a request runs as the certificate's user, who has no permissions. */
const tls = { ...localhost, caFile: localhost.certFile }

async function connect(t: TestContext, { endpoint }: ServerProcess): Promise<Client> {
  const cert = readFileSync(tls.certFile)
  const client = await Client.connect({
    endpoints: [endpoint],
    tls: { ca: cert, cert, key: readFileSync(tls.keyFile) },
    credentials: { username: 'root', password: 'root' },
  })
  freeAfter(t, () => client.close())
  return client
}

for (const [title, program] of [
  ['etcd-ts', ourServer()],
  ['etcd 3.4', findEtcd('3.4')?.server],
  ['etcd 3.7', findEtcd('3.7')?.server],
] as const)
  void test(`a client of ${title} authenticates`, { skip: skipWithout(program, title) }, async (t) => {
    const member = await ServerProcess.start(t, { program: program!, tls, flags: [QUICK_PASSWORDS] })
    const [writer, renewer, reader] = [
      await connect(t, member),
      await connect(t, member),
      await connect(t, member),
    ]
    const { ID } = await writer.lease.grant({ TTL: 600n })
    const { header } = await writer.kv.put({ key, lease: ID })
    const admin = new GrpcClient(member.endpoint, tls)
    freeAfter(t, () => admin.close())
    await enableAuth(admin)

    await t.test('for a call, once authentication is enabled', async () => {
      await writer.kv.range({ key })
    })
    await t.test('for a renewal', async () => {
      await renewer.lease.keepAliveOnce(ID)
    })
    await t.test('for a watch', async () => {
      await reader.watch({ key, startRevision: BigInt(header!.revision) }).next()
    })
  })
