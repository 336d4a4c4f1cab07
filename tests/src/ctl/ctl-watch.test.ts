// `etcdctl watch` and `make-mirror`, real and ours, while servers restart.
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import { Client } from '@etcd-ts/client'
import {
  ClusterProcess,
  ServerProcess,
  type ServerProgram,
  eventually,
  findProgram,
  ourCtlCommand,
  ourServer,
  realServer,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { RunningCtl } from './running-ctl.ts'

const WAIT_MS = 120_000
const FLAGS = ['--heartbeat-interval=50', '--election-timeout=1500']
const real = realServer()
const realCtl = findProgram('etcdctl')
const ctls = [
  { title: 'real etcdctl', command: [realCtl ?? ''] },
  { title: 'our etcdctl', command: ourCtlCommand() },
]

async function connect(t: TestContext, endpoint: string): Promise<Client> {
  const client = await Client.connect({ endpoints: [endpoint] })
  t.after(() => client.close())
  return client
}

function describeWatch(program: ServerProgram | undefined, title: string): void {
  for (const ctl of ctls) {
    const skip = skipWithout(realCtl, 'etcdctl') ?? skipWithout(program, 'etcd')
    void test(
      `${ctl.title} watch ends when ${title} loses its leader`,
      { skip, ...tier('long', program === real) },
      async (t) => {
        const cluster = await ClusterProcess.start(t, { size: 2, ...(program && { program }), flags: FLAGS })
        const [member, other] = cluster.members
        const client = await connect(t, member!.endpoint)
        await client.kv.put({ key: Buffer.from('a') })
        const watch = new RunningCtl(t, ctl.command, [
          `--endpoints=${member!.endpoint}`,
          'watch',
          'a',
          '--rev=1',
        ])
        await watch.printed('a\n')
        await other!.kill()
        assert.equal(await watch.exit, 5)
        assert.equal(
          watch.stderr,
          'watch was canceled (etcdserver: no leader)\nError: watch is canceled by the server\n',
        )
        assert.equal(watch.stdout, 'PUT\na\n\n')
      },
    )
  }
}

/** All keys with their values. */
async function pairsOf(client: Client): Promise<string[]> {
  const { kvs } = await client.kv.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) })
  return kvs.map(
    ({ key, value }) => `${Buffer.from(key).toString('hex')}=${Buffer.from(value).toString('hex')}`,
  )
}

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')

function describeMirror(from: ServerProgram | undefined, to: ServerProgram | undefined, title: string): void {
  const skip = skipWithout(real, 'etcd')
  void test(`our etcdctl mirrors ${title}, through restarts of both`, { skip: skip ?? false }, async (t) => {
    const [source, destination] = await Promise.all(
      [from, to].map((program) => ServerProcess.start(t, { ...(program && { program }), flags: FLAGS })),
    )
    const [there, here] = [await connect(t, destination!.endpoint), await connect(t, source!.endpoint)]
    const mirrored = (): Promise<true> =>
      eventually('both to hold the same', WAIT_MS, async () => {
        const [left, right] = [await pairsOf(here), await pairsOf(there)]
        return left.join() === right.join() || undefined
      })
    const put = (key: string, value: string) => here.kv.put({ key: bytes(key), value: bytes(value) })

    await put('a', '1')
    await put('\xff\x00', '\xfe')
    const mirror = new RunningCtl(t, ourCtlCommand(), [
      `--endpoints=${source!.endpoint}`,
      'make-mirror',
      destination!.endpoint,
    ])
    await mirrored()

    await destination!.kill()
    await put('b', '2')
    await destination!.start()
    await mirrored()

    await source!.kill()
    await source!.start()
    await here.kv.txn({
      success: ['a', 'c'].map((key) => ({
        request: { case: 'requestPut', value: { key: bytes(key), value: bytes('3') } },
      })),
    })
    await here.kv.deleteRange({ key: bytes('b') })
    await mirrored()

    // One transaction here is one transaction there.
    const { kvs } = await there.kv.range({ key: bytes('a'), rangeEnd: bytes('d') })
    assert.deepEqual(
      kvs.map(({ key }) => Buffer.from(key).toString()),
      ['a', 'c'],
    )
    assert.equal(kvs[0]!.modRevision, kvs[1]!.modRevision)
    assert(mirror.running, mirror.stderr)
  })
}

void describe('etcdctl watch', { concurrency: true }, () => {
  describeWatch(real, 'real etcd')
  describeWatch(ourServer(), 'etcd-ts')
})

void describe('etcdctl make-mirror', { concurrency: true }, () => {
  describeMirror(real, ourServer(), 'real etcd to etcd-ts')
  describeMirror(ourServer(), real, 'etcd-ts to real etcd')
})
