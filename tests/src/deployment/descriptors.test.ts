// The child processes of an application with embedded members.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { startCluster } from '@etcd-ts/server'
import { freeAfter } from '@etcd-ts/testkit'

/** The targets of the descriptors that a new child has, besides its standard streams and its listing. */
function inherited(): string[] {
  const listing = execFileSync('ls', ['-l', '/proc/self/fd'], { encoding: 'utf8' })
  return [...listing.matchAll(/ (\d+) -> (?!\/proc\/)(.*)/g)]
    .filter(([, descriptor]) => Number(descriptor) > 2)
    .map(([, , target]) => target!)
}

void test('a child inherits no descriptor of a member', { skip: process.platform !== 'linux' }, async (t) => {
  const before = inherited()
  const check = (when: string): void => assert.deepEqual(inherited(), before, when)
  const log = new EventEmitter()
  const hear = (message: string): void => void log.emit(message)
  const logger = { debug: hear, info: hear, warn: hear, error: hear }
  const cluster = await startCluster({ snapshotCount: 5, snapshotCatchupEntries: 1, logger })
  freeAfter(t, () => cluster.close())
  check('after the start')

  const etcd = cluster.client()
  const follower = cluster.members.find((member) => member !== cluster.leader)!
  await follower.kill()
  // On a busy machine, an election can fail a put.
  for (let revision = 0; revision < 20;)
    ({ revision } = await etcd.put('key', 'v'.repeat(100_000)).catch(() => ({ revision })))
  await Promise.all([once(log, 'applied snapshot'), follower.start()])
  check('after a snapshot was sent and installed')

  const client = await Client.connect({ endpoints: follower.endpoints })
  freeAfter(t, () => client.close())
  await client.maintenance.defragment(follower.endpoints[0]!, { timeoutMs: Infinity })
  check('after a defragmentation')
})
