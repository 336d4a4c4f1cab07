// The Lock and Election services: responses, errors and queue order, compared with etcd.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb, v3electionpb, v3lockpb } from '@etcd-ts/api'
import { GrpcClient, GrpcError, ServerProcess, eventually, freeAfter, ourServer } from '@etcd-ts/testkit'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'

const { KVService, LeaseService } = etcdserverpb
const { Lock, Unlock } = v3lockpb.LockService
const { Campaign, Leader, Observe, Proclaim, Resign } = v3electionpb.ElectionService
const bytes = (text: string): Uint8Array => Buffer.from(text)
const text = (part: Uint8Array | undefined): string => Buffer.from(part ?? []).toString()
const GRANTED = [77n, -78n, 79n]
/** How long a caller waits that must not get the lock, in milliseconds. */
const PATIENCE_MS = 400
const SOON_MS = 120_000

/** Sends requests to one member, and records the responses. */
class Session {
  readonly client: GrpcClient
  readonly told: string[] = []

  constructor(client: GrpcClient) {
    this.client = client
  }

  async step(what: string, answer: Promise<string>): Promise<void> {
    this.told.push(`${what}: ${await answer.catch(failure)}`)
  }

  async lock(lease: bigint, timeoutMs = 10_000): Promise<string> {
    const { header, key } = await this.client.call(Lock, { name: bytes('l'), lease }, { timeoutMs })
    return `${text(key)} at ${header!.revision}`
  }

  async campaign(lease: bigint, value: string, timeoutMs = 10_000): Promise<string> {
    const request = { name: bytes('e'), lease, value: bytes(value) }
    const { header, leader } = await this.client.call(Campaign, request, { timeoutMs })
    const { name, key, rev } = leader!
    return `${text(name)} ${text(key)} of ${rev} by ${leader!.lease} at ${header!.revision}`
  }

  async proclaim(rev: bigint, value: string): Promise<string> {
    const leader = { name: bytes('e'), key: bytes('e/4d'), rev, lease: 77n }
    return `at ${(await this.client.call(Proclaim, { leader, value: bytes(value) })).header!.revision}`
  }

  async keys(): Promise<string[]> {
    const { kvs } = await this.client.call(KVService.Range, { key: bytes('a'), rangeEnd: bytes('z') })
    return kvs.map(({ key, value, lease }) => `${text(key)}=${text(value)} of ${lease}`)
  }

  /** Resolves when `count` keys exist. */
  async wait(count: number): Promise<void> {
    await eventually(`${count} keys`, SOON_MS, async () => (await this.keys()).length === count || undefined)
  }
}

function failure(error: unknown): string {
  assert(error instanceof GrpcError)
  // The client and the server time out simultaneously, with different messages.
  if (/deadline exceeded/i.test(error.text)) return 'out of time'
  return `${error.code} ${error.text.toLowerCase()}`
}

async function run(session: Session): Promise<void> {
  const { client } = session
  for (const ID of GRANTED) await client.call(LeaseService.LeaseGrant, { ID, TTL: 100n })

  await session.step('lock', session.lock(77n))
  await session.step('lock again', session.lock(77n))
  await session.step('lock without a lease', session.lock(1n))
  const second = session.lock(-78n)
  await session.wait(2)
  await session.step('impatient', session.lock(79n, PATIENCE_MS))
  await session.wait(2)
  session.told.push((await session.keys()).join(', '))
  await client.call(Unlock, { key: bytes('l/4d') })
  await session.step('second', second)
  await client.call(Unlock, { key: bytes('l/-4e') })
  await session.step(
    'unlock nothing',
    client.call(Unlock, { key: bytes('l/0') }).then(() => 'fine'),
  )

  await session.step(
    'no leader',
    client.call(Leader, { name: bytes('e') }).then(() => 'a leader'),
  )
  const seen: string[] = []
  const observer = client.open(Observe, ({ header, kv }) => {
    seen.push(`${text(kv?.key)}=${text(kv?.value)} at ${header!.revision}`)
  })
  const observed = (count: number): Promise<boolean> =>
    eventually(`${count} answers`, SOON_MS, () => Promise.resolve(seen.length === count || undefined))
  observer.send({ name: bytes('e') })
  observer.halfClose()
  await session.step('campaign', session.campaign(77n, 'a'))
  await observed(1)
  await session.step('campaign again', session.campaign(77n, 'b'))
  const { kv } = await client.call(Leader, { name: bytes('e') })
  const rev = BigInt(kv!.createRevision)
  const next = session.campaign(79n, 'c')
  await session.wait(2)
  await session.step('impatient candidate', session.campaign(-78n, 'd', PATIENCE_MS))
  await session.wait(2)
  await session.step('proclaim', session.proclaim(rev, 'e'))
  await session.step('proclaim of another', session.proclaim(rev - 1n, 'f'))
  await session.step(
    'proclaim nothing',
    client.call(Proclaim, {}).then(() => 'fine'),
  )
  await session.step(
    'resign nothing',
    client.call(Resign, {}).then(() => 'fine'),
  )
  await observed(3)
  await client.call(Resign, { leader: { name: bytes('e'), key: bytes('e/4d'), rev, lease: 77n } })
  await session.step('next', next)
  await observed(4)
  observer.cancel()
  session.told.push(...seen.map((line) => `observed ${line}`))
}

const EXPECTED = [
  'lock: l/4d at 2',
  'lock again: l/4d at 2',
  'lock without a lease: 2 etcdserver: requested lease not found',
  'impatient: out of time',
  'l/-4e= of -78, l/4d= of 77',
  'second: l/-4e at 6',
  'unlock nothing: fine',
  'no leader: 2 election: no leader',
  'campaign: e e/4d of 8 by 77 at 8',
  'campaign again: e e/4d of 8 by 77 at 8',
  'impatient candidate: out of time',
  'proclaim: at 13',
  'proclaim of another: 2 election: not leader',
  'proclaim nothing: 2 "leader" field must be provided',
  'resign nothing: 2 "leader" field must be provided',
  'next: e e/4f of 10 by 79 at 10',
  'observed e/4d=a at 8',
  'observed e/4d=b at 9',
  'observed e/4d=e at 13',
  'observed e/4f=c at 14',
]

for (const program of [ourServer(), oracle]) {
  void test(
    `locks and elections as the services of ${program.title} answer them`,
    { skip: program === oracle && skipWithoutOracle },
    async (t) => {
      const server = await ServerProcess.start(t, { program })
      const client = new GrpcClient(server.endpoint)
      freeAfter(t, () => client.close())
      const session = new Session(client)
      await run(session)
      // At a deadline etcd 3.7 resets the stream, which may reach the client before its own timer fires.
      const timedOut = (line: string): string =>
        line.replace(/^(impatient.*: )1 call cancelled$/, '$1out of time')
      assert.deepEqual(program === oracle ? session.told.map(timedOut) : session.told, EXPECTED)
    },
  )
}
