// @tier quick
// Password hashes and signed tokens that etcd 3.7 accepts or rejects are judged the same here.
import assert from 'node:assert/strict'
import { generateKeyPairSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcClient,
  ServerProcess,
  type ServerProgram,
  findEtcd,
  freeAfter,
  makeTempDir,
  ourServer,
  skipWithout,
} from '@etcd-ts/testkit'
import { hashSync } from 'bcrypt'
import { QUICK_PASSWORDS, addUser, enableAuth, signIn } from './users.ts'

const { UserChangePassword, UserGet } = etcdserverpb.AuthService
const etcd = findEtcd('3.7')?.server
const skip = skipWithout(etcd, 'etcd 3.7') ?? false

/** `$2b$` ignores what follows the first 72 bytes, as Go did when etcd 3.4 still accepted longer passwords. */
const hashOf = (password: string): string => hashSync(password, '$2b$04$N9qo8uLOickgx2ZMRZoMye')
const withVersion = (version: string, password = 'secret'): string =>
  `$${version}${hashOf(password).slice(3)}`
const long = (bytes: number): string => 'a long password 0123456789 '.repeat(40).slice(0, bytes)

const cases: readonly (readonly [hash: string, password: string, isAccepted: boolean])[] = [
  ...['2', '2a', '2b', '2x', '2y'].map((version) => [withVersion(version), 'secret', true] as const),
  ...[72, 73, 254, 255, 256, 300, 1000].map(
    (bytes) => [withVersion('2a', long(bytes)), long(bytes), true] as const,
  ),
  [withVersion('2y', 'ü'.repeat(50)), 'ü'.repeat(50), true],
  [withVersion('2y', 'a\0b'), 'a\0b', true],
  [`${withVersion('2y')}\n`, 'secret', true],
  [withVersion('2y'), 'Secret', false],
  [withVersion('2y', 'a\0b'), 'a', false],
  [withVersion('2a', long(300)), long(71), false],
  [withVersion('3a'), 'secret', false],
  [withVersion('2a').slice(0, -1), 'secret', false],
  ['secret', 'secret', false],
]

async function start(t: TestContext, program: ServerProgram, keyFile: string): Promise<GrpcClient> {
  const flags = [QUICK_PASSWORDS, `--auth-token=jwt,sign-method=EdDSA,priv-key=${keyFile},ttl=`]
  const grpc = new GrpcClient((await ServerProcess.start(t, { program, flags })).endpoint)
  freeAfter(t, () => grpc.close())
  await addUser(grpc, 'alice')
  await enableAuth(grpc)
  return grpc
}

void test('EdDSA tokens and password hashes are judged as by etcd', { skip }, async (t) => {
  const keyFile = join(makeTempDir(t), 'jwt.key')
  writeFileSync(keyFile, generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }))
  const [real, ours] = await Promise.all([start(t, etcd!, keyFile), start(t, ourServer(), keyFile)])

  // Each accepts the token that the other has signed.
  ;[real.token, ours.token] = [ours.token, real.token]
  for (const grpc of [real, ours])
    assert.deepEqual((await grpc.call(UserGet, { name: 'root' })).roles, ['root'])

  for (const [title, grpc] of Object.entries({ real, ours })) {
    const change = async (hashedPassword: string): Promise<void> => {
      grpc.token = await signIn(grpc, 'root')
      await grpc.call(UserChangePassword, { name: 'alice', hashedPassword })
    }
    for (const [hash, password, isAccepted] of cases) {
      await change(Buffer.from(hash).toString('base64'))
      const what = `${title}: ${hash} with ${password.length} characters`
      if (isAccepted) await assert.doesNotReject(signIn(grpc, 'alice', password), what)
      else await assert.rejects(signIn(grpc, 'alice', password), /authentication failed/, what)
    }
    await assert.rejects(change(hashOf('not in base64')), title)
  }
})
