import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ApiError, textOf } from '@etcd-ts/api'
import { hashSync } from 'bcrypt'
import { Passwords } from './passwords.ts'

void test('a password fits its hash, and no other one', async () => {
  const passwords = new Passwords()
  const hash = await passwords.hash('secret')
  assert.match(hash, /^\$2a\$10\$.{53}$/)
  assert.notEqual(await passwords.hash('secret'), hash)
  assert.equal(await passwords.check('secret', hash), true)
  assert.equal(await passwords.check('Secret', hash), false)
  assert.equal(await passwords.check('', hash), false)
})

void test('a verified password is cached until the hash changes', async () => {
  const passwords = new Passwords()
  const [hash, next] = [await passwords.hash('secret'), await passwords.hash('other')]
  await passwords.check('secret', hash)
  assert.equal(passwords.check('secret', hash), true)
  assert.ok(passwords.check('wrong', hash) instanceof Promise)
  assert.equal(await passwords.check('secret', next), false)
})

void test('an unknown user is rejected after the same amount of work', async () => {
  const checked = new Passwords().check('secret', undefined)
  assert.ok(checked instanceof Promise)
  assert.equal(await checked, false)
})

void test('a malformed hash matches no password', async () => {
  assert.equal(await new Passwords().check('secret', 'no hash'), false)
})

void test('a long password that an earlier build hashed uncut is still accepted', async () => {
  const password = 'long password '.repeat(19)
  const hash = hashSync(password, '$2a$04$N9qo8uLOickgx2ZMRZoMye')
  assert.equal(await new Passwords().check(password, hash), true)
  assert.equal(await new Passwords().check(`L${password.slice(1)}`, hash), false)
})

const latin1 = (text: string): string => textOf(Buffer.from(text, 'latin1'))

void test('a password that is not valid UTF-8 is hashed and verified byte for byte, as in etcd', async () => {
  const passwords = new Passwords(4)
  const [password, other] = [latin1('päss'), latin1('pöss')]
  const ofEtcd = hashSync(Buffer.from('päss', 'latin1'), '$2a$04$N9qo8uLOickgx2ZMRZoMye')
  for (const hash of [ofEtcd, await passwords.hash(password), passwords.hashNow(password)]) {
    assert.equal(hashSync(Buffer.from('päss', 'latin1'), hash), hash)
    assert.equal(await passwords.check(password, hash), true)
    assert.equal(await passwords.check(other, hash), false)
  }
})

void test('a password that an earlier build hashed with replacement characters is still accepted', async () => {
  // A stray byte, truncated sequences, GBK, an overlong form, a surrogate, and more than bcrypt reads.
  const invalid = ['\xe4', '\xe9\xa3', '\xf0\x9f\x98', '\xc4\xe3\xba\xc3', '\xc0\xaf', '\xed\xa0\x80']
  for (const part of [...invalid, '\xe9\xa3'.repeat(30), '\xe9\xa3'.repeat(90)]) {
    const bytes = Buffer.from(`p${part}ss`, 'latin1')
    const decoded = { gRPC: textOf(bytes).toWellFormed(), v2: bytes.toString() }
    for (const [api, text] of Object.entries(decoded)) {
      const hash = hashSync(text, '$2a$04$N9qo8uLOickgx2ZMRZoMye')
      assert.equal(await new Passwords().check(textOf(bytes), hash), true, `${api}: ${bytes.toString('hex')}`)
      assert.equal(await new Passwords().check(latin1(`P${part}ss`), hash), false)
    }
  }
})

void test('a hash with a cost that bcrypt does not have matches nothing', async () => {
  const hash = await new Passwords(4).hash('secret')
  for (const cost of ['00', '99'])
    assert.equal(
      await new Passwords().check(
        'secret',
        hash.replace('$04$', () => `$${cost}$`),
      ),
      false,
    )
})

void test('concurrent requests with the same password share one check', async () => {
  const passwords = new Passwords(4)
  const hash = await passwords.hash('secret')
  const checks = Array.from({ length: 1000 }, () => Promise.resolve(passwords.check('secret', hash)))
  assert.deepEqual(new Set(await Promise.all(checks)), new Set([true]))
})

void test('requests are rejected when the queue is full', async () => {
  const passwords = new Passwords()
  const checks = Array.from({ length: 300 }, (_, i) =>
    Promise.resolve(passwords.check(`secret ${i}`, 'no hash')),
  )
  const settled = await Promise.allSettled(checks)
  const refused = settled.filter(
    (result) => result.status === 'rejected' && (result.reason as ApiError).reason === 'tooManyRequests',
  )
  assert.equal(refused.length, 300 - 256 - 1)
})

void test('a disconnected client is dropped from the queue, but a shared check continues', async () => {
  const passwords = new Passwords(4)
  const hash = await passwords.hash('secret')
  let haveLeft = false
  const stays = { address: 'a', isWaiting: () => true }
  const leaves = { address: 'a', isWaiting: () => !haveLeft }
  const first = passwords.check('first', hash, stays)
  const guesses = Array.from({ length: 255 }, async (_, i) => passwords.check(`guess ${i}`, hash, leaves))
  const shared = [leaves, stays].map((client) => passwords.check('secret', hash, client))
  await assert.rejects(async () => passwords.check('one too many', hash, stays), {
    reason: 'tooManyRequests',
  })
  haveLeft = true
  const last = passwords.check('last', hash, stays)
  assert.deepEqual(await Promise.all([first, ...shared, last]), [false, true, true, false])
  assert.deepEqual(new Set(await Promise.all(guesses)), new Set([false]))
})

void test('many guesses from one address delay another one by one check', async () => {
  const passwords = new Passwords(4)
  const hash = await passwords.hash('secret')
  const ended: string[] = []
  const check = async (address: string, password: string): Promise<void> => {
    await passwords.check(password, hash, { address, isWaiting: () => true })
    ended.push(address)
  }
  const guesses = Array.from({ length: 100 }, (_, i) => check('a', `guess ${i}`))
  await Promise.all([check('b', 'secret'), ...guesses])
  assert.ok(ended.indexOf('b') <= 2, ended.join(''))
})
