// Users who are known by their certificates.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { request as httpsRequest } from 'node:https'
import type { IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { connect } from 'node:tls'
import { etcdserverpb, v3lockpb } from '@etcd-ts/api'
import { GrpcClient, MetadataList } from '@etcd-ts/grpc'
import { ServerProcess, GrpcClient as TestClient, freeAfter, reservePort, toBytes } from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn } from './users.ts'
import { httpSender } from './wires.ts'

const { AuthService, KVService } = etcdserverpb
const { certFile, keyFile } = localhost
const [cert, key] = [readFileSync(certFile), readFileSync(keyFile)]
const certificate = { ca: cert, cert, key }

void test(`the name in a certificate counts for gRPC without a token, and never for JSON`, async (t) => {
  const [port, plainPort] = [await reservePort(t), await reservePort(t)]
  const plain = `http://127.0.0.1:${plainPort}`
  await ServerProcess.start(t, {
    flags: [
      QUICK_PASSWORDS,
      `--listen-client-urls=${plain},https://127.0.0.1:${port}`,
      `--advertise-client-urls=${plain}`,
      `--cert-file=${certFile}`,
      `--key-file=${keyFile}`,
      `--trusted-ca-file=${certFile}`,
      '--client-cert-auth',
    ],
  })
  const admin = new TestClient(`127.0.0.1:${plainPort}`)
  const client = new GrpcClient({
    authority: `127.0.0.1:${port}`,
    connect: () => connect({ host: '127.0.0.1', port, ...certificate, ALPNProtocols: ['h2'] }),
  })
  freeAfter(t, () => [admin, client].forEach((each) => each.close()))
  await addRole(admin, 'role', [['READWRITE', 'k', 'l']])
  await admin.call(AuthService.UserAdd, { name: 'localhost', options: { noPassword: true } })
  await admin.call(AuthService.UserGrantRole, { user: 'localhost', role: 'role' })
  await addUser(admin, 'low')
  await enableAuth(admin)

  const put = (name: string, metadata = MetadataList.empty): Promise<unknown> =>
    client.unary(KVService.Put.path, KVService.Put.request.encode({ key: toBytes(name) }), { metadata })
  await put('k')
  await assert.rejects(put('other'), /permission denied/)
  // The lock service acts with its caller's identity.
  const { Lock } = v3lockpb.LockService
  await client.unary(Lock.path, Lock.request.encode({ name: toBytes('k') }))
  // A token comes first.
  await assert.rejects(
    put('k', MetadataList.from({ token: await signIn(admin, 'low') })),
    /permission denied/,
  )
  await assert.rejects(signIn(admin, 'localhost'), /password was given for no password user/)

  const refusal = /^400 CommonName of client sending a request against gateway will be ignored/
  const body = '{"key":"aw=="}'
  const http1 = httpsRequest(`https://127.0.0.1:${port}/v3/kv/range`, { method: 'POST', ...certificate })
  http1.end(body)
  const [response] = (await once(http1, 'response')) as [IncomingMessage]
  assert.match(`${response.statusCode} ${await text(response)}`, refusal)

  const session = connectHttp2(`https://127.0.0.1:${port}`, certificate)
  const http2 = session.request({ ':path': '/v3/kv/range', ':method': 'POST' })
  http2.end(body)
  const [headers] = (await once(http2, 'response')) as [Record<string, unknown>]
  assert.match(`${String(headers[':status'])} ${await text(http2)}`, refusal)
  session.close()

  // Changing members through the v2 API needs root, who may be known by a certificate.
  const send = httpSender(t, { endpoint: `127.0.0.1:${port}`, tls: certificate })
  assert.equal((await send('DELETE', '/v2/members/1')).resume().statusCode, 401)
  await admin.call(AuthService.UserGrantRole, { user: 'localhost', role: 'root' })
  assert.equal((await send('DELETE', '/v2/members/1')).resume().statusCode, 404)
})
