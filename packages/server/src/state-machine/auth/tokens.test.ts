import assert from 'node:assert/strict'
import { createHmac, generateKeyPairSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { AuthStore } from '@etcd-ts/auth'
import { MetadataList } from '@etcd-ts/grpc'
import { SystemDisk, systemClock, systemRandom } from '@etcd-ts/platform'
import { SimBackendFile, SimClock, SimDisk, makeTempDir } from '@etcd-ts/testkit'
import { SignJWT } from 'jose'
import { rulesAt } from '../../common/compat/rules.ts'
import { parseAuthToken } from '../../common/config/auth-token.ts'
import { silentLogger } from '../../common/log/index.ts'
import { openTokens } from './open-tokens.ts'
import { Requesters } from './requesters.ts'
import type { Tokens } from './tokens.ts'

const clock = new SimClock()
const ALICE = { user: 'alice', prefix: 'letters', index: 9, authRevision: 3 }

function newStore(): AuthStore {
  const backend = new SimBackendFile().open({ clock, onWriteFailed: () => undefined })
  const store = new AuthStore(backend)
  store.addUser('alice', Buffer.from('hash'), { noPassword: false })
  store.addUser('bob', Buffer.from('hash'), { noPassword: false })
  return store
}

void test('simple tokens survive a restart unless the password has changed', async () => {
  const authStore = newStore()
  const disk = new SimDisk()
  disk.makeDirectory('/member')
  const start = (): Tokens =>
    openTokens({
      authStore,
      disk,
      clock,
      random: systemRandom,
      logger: silentLogger,
      memberDirectory: '/member',
      cluster: { rules: rulesAt('3.5.0') },
      loop: { appliedIndex: 9, catchUp: () => Promise.resolve() },
      config: { authToken: { kind: 'simple' }, authTokenTtlSeconds: 300 },
    })
  const first = start()
  first.authenticated(ALICE)
  first.authenticated({ ...ALICE, user: 'bob', prefix: 'other' })
  await first.save()
  const saved = Buffer.from(disk.readFile('/member/tokens')).toString()
  assert.doesNotMatch(saved, /prefix|other|hash"/)
  authStore.changePassword('bob', Buffer.from('new'))
  const second = start()
  assert.equal(second.requesterOf('letters.8')?.user, 'alice')
  assert.equal(second.requesterOf('other.8'), undefined)
  // Every accepted spelling would add a cache entry.
  for (const index of ['08', '8.0', ' 8', '0x8'])
    assert.equal(second.requesterOf(`letters.${index}`), undefined)
  await clock.advance(299_000)
  assert.equal(second.requesterOf('letters.8')?.user, 'alice')
  await clock.advance(300_000)
  assert.equal(second.requesterOf('letters.8'), undefined)
})

/** A JWT provider whose keys are read from files. */
function signed(
  t: TestContext,
  signMethod: string,
  keys: Readonly<Record<string, string | Buffer>>,
  authStore = newStore(),
): Tokens {
  const folder = makeTempDir(t, 'jwt')
  const options = Object.entries(keys).map(([name, content]) => {
    const path = join(folder, name)
    writeFileSync(path, content)
    return `${name}=${path}`
  })
  return openTokens({
    authStore,
    clock: systemClock,
    random: systemRandom,
    logger: silentLogger,
    disk: new SystemDisk({ isSynced: false }),
    memberDirectory: folder,
    cluster: { rules: rulesAt('3.5.0') },
    loop: { appliedIndex: 9, catchUp: () => Promise.resolve() },
    config: {
      authToken: parseAuthToken(['jwt', `sign-method=${signMethod}`, ...options].join()),
      authTokenTtlSeconds: 300,
    },
  })
}

const pem = { type: 'pkcs8', format: 'pem' } as const
const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 })
const ec = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve })
const curves = {
  ES256: ec('P-256'),
  ES384: ec('P-384'),
  ES512: ec('P-521'),
  EdDSA: generateKeyPairSync('ed25519'),
} as const

async function holder(tokens: Tokens, token: string): Promise<string | undefined> {
  await tokens.resolve(token)
  return tokens.requesterOf(token)?.user
}

const sizedMethods = ['RS', 'PS', 'HS', 'ES'].flatMap((kind) =>
  [256, 384, 512].map((bits) => `${kind}${bits}`),
)

for (const method of [...sizedMethods, 'EdDSA'])
  void test(`tokens signed by ${method}`, async (t) => {
    const pair = curves[method as keyof typeof curves] ?? rsa
    const key = method.startsWith('HS')
      ? 'a secret that is long enough'.repeat(3)
      : pair.privateKey.export(pem)
    const tokens = signed(t, method, { 'priv-key': key })
    const token = await tokens.issue(ALICE)
    assert.equal(await holder(tokens, token), 'alice')
    assert.deepEqual({ ...tokens.requesterOf(token) }.authRevision, 3)
    if (method.startsWith('HS')) return
    // A member with only the public key can verify tokens but not issue them.
    const other = signed(t, method, { 'pub-key': pair.publicKey.export({ type: 'spki', format: 'pem' }) })
    assert.equal(await holder(other, token), 'alice')
    assert.throws(() => other.issue(ALICE), /verify-only key/)
  })

void test('a forged, expired or incomplete token is invalid', async (t) => {
  const publicKey = rsa.publicKey.export({ type: 'spki', format: 'pem' })
  const tokens = signed(t, 'RS256', { 'priv-key': rsa.privateKey.export(pem) })
  const claims = { username: 'alice', revision: 3, exp: Math.floor(Date.now() / 1000) + 60 }
  const sign = (payload: object, alg = 'RS256', key = rsa.privateKey): Promise<string> =>
    new SignJWT({ ...payload }).setProtectedHeader({ alg }).sign(key)
  assert.equal(await holder(tokens, await sign(claims)), 'alice')

  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url')
  const confused = `${encode({ alg: 'HS256' })}.${encode(claims)}`
  const { username, revision, exp } = claims
  const bad = {
    'no algorithm': `${encode({ alg: 'none' })}.${encode(claims)}.`,
    'the public key as a secret': `${confused}.${createHmac('sha256', publicKey).update(confused).digest('base64url')}`,
    'another algorithm': await sign(claims, 'RS512'),
    'another key': await sign(claims, 'ES256', curves.ES256.privateKey),
    expired: await sign({ ...claims, exp: exp - 120 }),
    'no expiry': await sign({ username, revision }),
    'no user': await sign({ revision, exp }),
    'a number as user': await sign({ ...claims, username: 7 }),
    'no revision': await sign({ username, exp }),
    'a fraction': await sign({ ...claims, revision: 3.5 }),
    'a text as revision': await sign({ ...claims, revision: '3' }),
    'a revision that no number can tell apart': await sign({ ...claims, revision: 2 ** 53 }),
    long: 'x'.repeat(1024 * 1024),
    empty: '',
  }
  for (const [what, token] of Object.entries(bad)) assert.equal(await holder(tokens, token), undefined, what)
})

void test('a password change invalidates a JWT, also on a member that starts later', async (t) => {
  const authStore = newStore()
  const start = (): Tokens =>
    signed(t, 'ES256', { 'priv-key': curves.ES256.privateKey.export(pem) }, authStore)
  const tokens = start()
  const token = await tokens.issue(ALICE)
  assert.equal(await holder(tokens, token), 'alice')
  assert.equal(await holder(start(), token), 'alice')
  authStore.changePassword('alice', Buffer.from('new'))
  tokens.userChanged('alice')
  assert.equal(await holder(tokens, token), undefined)
  assert.equal(await holder(start(), token), undefined)
})

void test('a key that the method cannot use is named at the start', (t) => {
  const ofEc = curves.ES256.privateKey.export(pem)
  assert.throws(
    () => signed(t, 'RS256', { 'priv-key': ofEc }),
    /--auth-token priv-key=.*priv-key: found a key of the type ec prime256v1, but RS256 needs rsa/,
  )
  assert.throws(() => signed(t, 'RS256', { 'priv-key': 'no key' }), /--auth-token priv-key=/)
  assert.throws(() => signed(t, 'HS256', {}), /HS256 needs a key/)
  assert.throws(() => signed(t, 'HS256', { 'priv-key': '' }), /priv-key: the file is empty/)
  const small = generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey.export(pem)
  assert.throws(() => signed(t, 'PS256', { 'priv-key': small }), /1024 bits, but PS256 needs at least 2048/)
  const another = ec('P-256').publicKey.export({ type: 'spki', format: 'pem' })
  assert.throws(
    () => signed(t, 'ES256', { 'priv-key': ofEc, 'pub-key': another }),
    /pub-key=.* does not match priv-key=/,
  )
  assert.throws(() => signed(t, 'ES256,ttl=0s', { 'priv-key': ofEc }), /ttl must be at least 1s/)
})

void test('the JWT of an open call stays valid when other tokens fill the cache', async (t) => {
  const authStore = newStore()
  const tokens = signed(t, 'HS256', { 'priv-key': 'a secret that is long enough'.repeat(3) }, authStore)
  const requesters = new Requesters({
    tokens,
    authStore: { isEnabled: true, revision: authStore.revision },
    config: { clientTls: { clientCertAuth: false } },
  })
  const token = await tokens.issue(ALICE)
  // The first call verifies the token, and the second finds it in the cache.
  const calls = [1, 2].map(() => ({ metadata: MetadataList.from({ token }), socket: undefined }))
  for (const call of calls) await requesters.resolveToken(call)
  for (let i = 0; i < 13; i++)
    await tokens.resolve(await tokens.issue({ ...ALICE, user: `${i}`.padEnd(2 ** 20) }))
  for (const call of calls) assert.equal(requesters.of(call)?.user, 'alice')

  authStore.changePassword('alice', Buffer.from('new'))
  tokens.userChanged('alice')
  for (const call of calls) assert.throws(() => requesters.of(call), /invalid auth token/)
})

void test('long tokens and names of changed users do not pile up', async (t) => {
  const authStore = newStore()
  const tokens = signed(t, 'HS256', { 'priv-key': 'a secret that is long enough'.repeat(3) }, authStore)
  const issue = async (user: string): Promise<string> =>
    tokens.issue({ ...ALICE, user, authRevision: authStore.revision })
  const first = await issue('alice')
  assert.equal(await holder(tokens, first), 'alice')
  for (let i = 0; i < 13; i++) await tokens.resolve(await issue(`${i}`.padEnd(2 ** 20)))
  assert.equal(tokens.requesterOf(first), undefined)
  assert.equal(await holder(tokens, first), 'alice')

  authStore.changePassword('bob', Buffer.from('new'))
  tokens.userChanged('bob')
  assert.equal(await holder(tokens, first), 'alice')
  tokens.userChanged('x'.repeat(2 ** 20))
  assert.equal(await holder(tokens, first), undefined)
  assert.equal(await holder(tokens, await issue('alice')), 'alice')
})
