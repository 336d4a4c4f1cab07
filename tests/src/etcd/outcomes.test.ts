// `failed` means that a write has had no effect.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { outcomeOf } from '@etcd-ts/api'
import { Etcd, prefix } from '@etcd-ts/client'
import { Code, EVICTED } from '@etcd-ts/grpc'
import {
  ClientLink,
  eventually,
  freeAfter,
  ourServer,
  realServer,
  ServerProcess,
  skipWithout,
} from '@etcd-ts/testkit'
import { startProxy } from '../common/proxies.ts'

void test('the outcome of a write', async (t) => {
  const member = await ServerProcess.start(t)
  const connect = (endpoints: string) => {
    const etcd = new Etcd({ endpoints, maxSendBytes: 1e7, timeoutMs: 60_000 })
    freeAfter(t, () => etcd.close())
    return etcd
  }
  const direct = connect(member.endpoint)
  const failed = { reason: 'resourceExhausted', outcome: 'failed' }

  for (const [name, program] of [
    ['etcd-ts', ourServer()],
    ['etcd', realServer()],
  ] as const) {
    await t.test(
      `at the size limits of the proxy of ${name}`,
      { skip: skipWithout(program, 'etcd') },
      async (t) => {
        const flags = [`--endpoints=${member.endpoint}`, '--max-recv-bytes=10000', '--max-send-bytes=5000']
        const etcd = connect((await startProxy(t, program!, ['grpc-proxy', 'start', ...flags])).address)
        await direct.put('a', 'x'.repeat(20_000))
        await assert.rejects(etcd.deleteAll(prefix('a'), { previous: true }), {
          ...failed,
          outcome: 'unknown',
        })
        for (const client of [direct, etcd]) await assert.rejects(client.put('a', 'x'.repeat(3e6)), failed)
        assert.equal(await direct.exists('a'), false)
      },
    )
  }

  await t.test('is unknown for a revocation without a response', async (t) => {
    const link = await ClientLink.start(t, member.clientPort)
    const lease = await connect(link.endpoint).lease(1000)
    await direct.put('b', '', { lease: lease.id })
    link.dropAnswerTo(/[^]/)
    const cancel = new AbortController()
    const rejected = assert.rejects(lease.revoke({ signal: cancel.signal }), { outcome: 'unknown' })
    await eventually('the revocation', 60_000, async () => !(await direct.exists('b')) || undefined)
    cancel.abort()
    await rejected
  })

  await t.test('after an eviction depends on its code', () => {
    assert.equal(outcomeOf({ code: Code.ResourceExhausted, message: EVICTED }), 'failed')
    assert.equal(outcomeOf({ code: Code.Cancelled, message: EVICTED }), 'unknown')
  })
})
