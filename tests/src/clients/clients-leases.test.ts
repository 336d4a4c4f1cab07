// Watches, leases, locks and elections of popular clients, with real etcd and with ours.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { after, before, describe, test } from 'node:test'
import { promisify } from 'node:util'
import {
  ManualScope,
  type Scope,
  ServerProcess,
  type ServerProgram,
  freeAfter,
  ourServer,
  realServer,
  skipWithout,
} from '@etcd-ts/testkit'
import { Etcd3 } from 'etcd3'
import { python } from './python.ts'

const run = promisify(execFile)
const TIMEOUT_MS = 120_000

const PYTHON_CLIENT = `
import sys, threading, time, queue, etcd3
from etcd3 import events
client = etcd3.client(host='127.0.0.1', port=int(sys.argv[1]), timeout=60)
other = etcd3.client(host='127.0.0.1', port=int(sys.argv[1]), timeout=60)

# Watches: one key by an iterator, a prefix by a callback, history, one event only, cancelled ones.
told, cancel = client.watch('w/a')
seen = queue.Queue()
prefix_id = client.add_watch_prefix_callback('w/', seen.put, prev_kv=True)
other.put('w/a', '1'); other.put('w/b', '2'); other.delete('w/a')
put = next(told)
assert isinstance(put, events.PutEvent) and (put.key, put.value) == (b'w/a', b'1'), put
assert isinstance(next(told), events.DeleteEvent)
cancel()
assert list(told) == []
got = []
while len(got) < 3:
    got += seen.get(timeout=60).events
assert [(type(e), e.key, e.value, e.prev_value) for e in got] == [
    (events.PutEvent, b'w/a', b'1', b''),
    (events.PutEvent, b'w/b', b'2', b''),
    (events.DeleteEvent, b'w/a', b'', b'1')], got
client.cancel_watch(prefix_id)
history, cancel = client.watch('w/a', start_revision=put.mod_revision)
assert next(history).value == b'1' and isinstance(next(history), events.DeleteEvent)
cancel()
# What changes may do so before the watch is there, which therefore begins in the past.
threading.Timer(0.2, lambda: other.put('w/once', 'x')).start()
assert client.watch_once('w/once', timeout=60, start_revision=put.mod_revision).value == b'x'
try:
    client.watch_once('w/never', timeout=0.1)
    assert False
except etcd3.exceptions.WatchTimedOut:
    pass
other.put('w/c', '3')
try:
    assert False, seen.get(timeout=0.1)
except queue.Empty:
    pass
client.compact(2)
compacted, cancel = client.watch('w/a', start_revision=1)
try:
    next(compacted)
    assert False
except etcd3.exceptions.RevisionCompactedError as error:
    assert error.compacted_revision == 2

# Leases.
lease = client.lease(60)
assert lease.granted_ttl == 60 and 55 < lease.remaining_ttl <= 60
client.put('l/b', '1', lease=lease); client.put('l/a', '1', lease=lease)
assert sorted(lease.keys) == [b'l/a', b'l/b']
answer, = lease.refresh()
assert (answer.ID, answer.TTL) == (lease.id, 60)
done, _ = client.transaction(
    compare=[client.transactions.version('l/c') == 0],
    success=[client.transactions.put('l/c', '1', lease=lease)], failure=[])
assert done and client.get('l/c')[1].lease_id == lease.id
deaths, cancel = client.watch_prefix('l/')
lease.revoke()
assert [next(deaths).key for _ in range(3)] == [b'l/a', b'l/b', b'l/c']
cancel()
assert lease.remaining_ttl == -1
assert lease.refresh()[0].TTL == 0
started = time.monotonic()
named = client.lease(5, lease_id=4711)
assert named.id == 4711
deaths, cancel = client.watch('l/short')
client.put('l/short', '1', lease=named)
assert isinstance(next(deaths), events.PutEvent)
assert isinstance(next(deaths), events.DeleteEvent) and time.monotonic() - started >= 5
cancel()

# Locks: handed over by a release, and by the end of a lease. (Debian's tenacity is too new for its waiting by itself.)
def wait_for_release(key, held):
    client.watch_once(key, timeout=60, start_revision=held + 1)
mine, yours = client.lock('name', ttl=60), other.lock('name', ttl=60)
assert mine.acquire(timeout=0) and mine.is_acquired()
assert not yours.acquire(timeout=0) and not yours.is_acquired()
held = client.get(mine.key)[1].mod_revision
threading.Timer(0.3, mine.release).start()
wait_for_release(mine.key, held)
assert yours.acquire(timeout=0) and yours.refresh()[0].TTL == 60 and not mine.is_acquired()
assert yours.release()
dying = other.lock('name', ttl=5)
assert dying.acquire(timeout=0) and not mine.acquire(timeout=0)
wait_for_release(mine.key, client.get(mine.key)[1].mod_revision)
assert mine.acquire(timeout=0) and not dying.is_acquired() and mine.release()
print('done')
`

const skipPython = skipWithout(python, 'a Python with etcd3') ?? false

function describeClients(title: string, program: ServerProgram | undefined): void {
  const skip = skipWithout(program, title) ?? false
  void describe(
    `clients of ${title} with watches and leases`,
    { skip, concurrency: true, timeout: TIMEOUT_MS },
    () => {
      const scope = new ManualScope()
      let server: ServerProcess

      const connect = (t: Scope): Etcd3 => {
        const client = new Etcd3({ hosts: server.clientUrl })
        freeAfter(t, () => client.close())
        return client
      }

      after(() => scope.end())
      before(async () => {
        server = await ServerProcess.start(scope, program === undefined ? {} : { program })
      })

      void test("Python's etcd3", { skip: skipPython }, async () => {
        const { stdout } = await run(python ?? '', ['-c', PYTHON_CLIENT, String(server.clientPort)])
        assert.equal(stdout, 'done\n')
      })

      void test("watches of npm's etcd3", async (t) => {
        const client = connect(t)
        const events: string[] = []
        const watcher = await client.watch().prefix('jw/').withPreviousKV().create()
        const second = await client.watch().key('jw/a').only('delete').create()
        const deleted = once(second, 'delete')
        const third = new Promise<void>((resolve) => {
          const add = (event: string): void => {
            if (events.push(event) === 3) resolve()
          }
          watcher.on('put', (kv, previous) => {
            add(`put ${kv.key.toString()}=${kv.value.toString()}, was ${previous?.value.toString()}`)
          })
          watcher.on('delete', (kv, previous) => {
            add(`delete ${kv.key.toString()}, was ${previous?.value.toString()}`)
          })
        })
        const first = await client.put('jw/a').value('1')
        await client.put('jw/a').value('2')
        await client.delete().key('jw/a')
        await Promise.all([third, deleted])
        assert.deepEqual(events, ['put jw/a=1, was undefined', 'put jw/a=2, was 1', 'delete jw/a, was 2'])
        await second.cancel()
        const past = await client.watch().key('jw/a').startRevision(first.header.revision).create()
        const [kv] = (await once(past, 'put')) as [{ value: Buffer }]
        assert.equal(kv.value.toString(), '1')
        await past.cancel()
        await watcher.cancel()
      })

      void test("leases of npm's etcd3", async (t) => {
        const client = connect(t)
        const lease = client.lease(5)
        await lease.put('jl/b').value('1')
        await lease.put('jl/a').value('1')
        const { TTL } = await lease.keepaliveOnce()
        assert.equal(TTL, '5')
        // The client renews the lease automatically.
        await once(lease, 'keepaliveSucceeded')
        const watcher = await client.watch().prefix('jl/').create()
        const keys: string[] = []
        const gone = new Promise<void>((resolve) => {
          watcher.on('delete', ({ key }) => {
            if (keys.push(key.toString()) === 2) resolve()
          })
        })
        const lost = once(lease, 'lost')
        await client.leaseClient.leaseRevoke({ ID: await lease.grant() })
        await gone
        assert.deepEqual(keys, ['jl/a', 'jl/b'])
        await lost
        assert.ok(lease.revoked())
        await assert.rejects(client.put('jl/c').value('1').lease('4712').exec(), /requested lease not found/)
        const left = client.lease(5, { autoKeepAlive: false })
        await left.put('jl/left').value('1')
        await once(watcher, 'delete')
        assert.equal(await client.get('jl/left').string(), null)
        await watcher.cancel()
      })

      void test("locks and elections of npm's etcd3", async (t) => {
        const [client, other] = [connect(t), connect(t)]
        const lock = await client.lock('jlock').ttl(60).acquire()
        await assert.rejects(other.lock('jlock').acquire(), /Failed to acquire a lock on jlock/)
        await lock.release()
        assert.equal(await other.lock('jlock').do(() => 'done'), 'done')

        const election = client.election('jelection', 10)
        const first = await election.campaign('first').wait()
        // An observer that starts before there is a leader mistakes the newest candidate for the leader.
        const observer = await other.election('jelection').observe()
        freeAfter(t, () => observer.cancel())
        assert.equal(observer.leader(), 'first')
        const changes: (string | undefined)[] = []
        observer.on('change', (value) => changes.push(value))
        const second = election.campaign('second')
        second.on('error', (error) => assert.fail(error))
        const isElected = once(second, 'elected')
        await first.proclaim('first again')
        while (changes.at(-1) !== 'first again') await once(observer, 'change')
        assert.equal(await election.leader(), 'first again')
        await first.resign()
        await isElected
        while (changes.at(-1) !== 'second') await once(observer, 'change')
        assert.deepEqual(
          changes.filter((value) => value !== undefined),
          ['first again', 'second'],
        )
        await second.resign()
      })
    },
  )
}

void describe('clients with watches and leases', { concurrency: true }, () => {
  describeClients('real etcd', realServer())
  describeClients('etcd-ts', ourServer())
})
