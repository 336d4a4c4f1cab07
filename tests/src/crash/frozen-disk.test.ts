// Any change of a file blocks while its file system is frozen, so a serving member makes none on its main thread.
import assert from 'node:assert/strict'
import { existsSync, readdirSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { FaultInjector, ServerProcess, eventually, freeAfter, makeTempDir, tier } from '@etcd-ts/testkit'
import { SOON_MS, startCluster } from '../common/cluster-faults.ts'
import { MIB, SmallDisk } from './small-disk.ts'
import { clientOf, putMany, skipUnlessOurs } from './written-server.ts'

const key = Buffer.from('key')

/** Records the main thread's changes of files from now on. @returns a function that lists them */
function watchMainThread(faults: FaultInjector): () => string[] {
  const calls = [
    'open',
    'write',
    'fdatasync',
    'fsync',
    'ftruncate',
    'rename',
    'unlink',
    'mkdir',
    'attributes',
  ] as const
  faults.inject({ calls, path: '^/(?!dev/|proc/)', blocksMainThread: true })
  // lmdb-js opens a database only synchronously, which creates its lock file.
  return () => faults.journal().filter((line) => !/^(open|write|attributes) .*\.db-lock /.test(line))
}

const logFlags = (directory: string): string[] => [
  `--log-outputs=stderr,${join(directory, 'etcd.log')}`,
  '--enable-log-rotation',
  `--audit-file=${join(directory, 'audit.log')}`,
]

const options = { skip: skipUnlessOurs || process.platform !== 'linux' }

void test(
  'the main thread changes no file for writes, snapshots, logs or maintenance',
  options,
  async (t) => {
    const faults = new FaultInjector(t)
    const logs = makeTempDir(t, 'logs')
    const flags = ['--snapshot-count=20', `--quota-backend-bytes=${80 * MIB}`, ...logFlags(logs)]
    const server = await ServerProcess.start(t, { faults, flags })
    const client = Client.create({ endpoints: [server.endpoint] })
    freeAfter(t, () => client.close())
    const changes = watchMainThread(faults)
    for (const name of readdirSync(logs)) truncateSync(join(logs, name), 100 * MIB)
    // On a slow disk, any request may time out or find the audit log behind.
    const failureOf = (call: Promise<unknown>): Promise<string> => call.then(() => '', String)
    await eventually(
      'a defragmentation',
      SOON_MS,
      async () => (await failureOf(client.maintenance.defragment(server.endpoint))) === '' || undefined,
    )
    await eventually('a full database', SOON_MS, async () => {
      let failure = ''
      while (failure === '') failure = await failureOf(client.kv.put({ key, value: Buffer.alloc(MIB) }))
      return failure.includes('database space exceeded') || undefined
    })
    const member = join(server.dataDir, 'member')
    await eventually('a second segment, a snapshot, an alarm and two rotations', SOON_MS, async () => {
      await failureOf(client.kv.deleteRange({ key: Buffer.from('absent') }))
      const isDone =
        readdirSync(join(member, 'wal')).some((name) => name.startsWith('0000000000000001-')) &&
        readdirSync(join(member, 'snap')).some((name) => name.endsWith('.snap')) &&
        existsSync(join(member, 'quota-alarms.json')) &&
        readdirSync(logs).length === 4
      return isDone || undefined
    })
    assert.deepEqual(changes(), [])
  },
)

void test(
  'the main thread changes no file to receive a snapshot or to purge',
  { ...options, ...tier('long') },
  async (t) => {
    const faults = new FaultInjector(t)
    const flags = () => ['--snapshot-count=10', '--snapshot-catchup-entries=1', '--max-snapshots=1']
    const cluster = await startCluster(t, { size: 1, flags, env: faults.environment(), links: true })
    const leader = await cluster.leader()
    const follower = await cluster.join({ learner: true })
    await follower.kill()
    // A stalled link would deliver the entries when it heals, ahead of the snapshot.
    cluster.isolate(follower, 'reset')
    const kv = await clientOf(t, leader.server)
    await putMany(kv, 50)
    const from = follower.server.log.lines.length
    follower.server.spawn()
    await follower.server.log.waitFor(/serving clients before this member is ready/, {
      from,
      timeoutMs: SOON_MS,
    })
    const changes = watchMainThread(faults)
    cluster.heal()
    await follower.receivedSnapshot()
    await putMany(kv, 30)
    await eventually('a purge', SOON_MS, async () => {
      const names = readdirSync(join(leader.server.dataDir, 'member/snap'))
      return names.filter((name) => name.endsWith('.snap')).length === 1 || undefined
    })
    assert.deepEqual(changes(), [])
  },
)

void test('a member on a frozen file system serves whatever needs no disk', options, async (t) => {
  const disk = SmallDisk.mount(t, 'ext4', 256 * MIB)
  if (disk === undefined) return
  const server = await ServerProcess.start(t, {
    dataDir: join(disk.path, 'data'),
    flags: ['--log-level=debug', ...logFlags(disk.path)],
    // The first write that is frozen takes the whole pool.
    env: { UV_THREADPOOL_SIZE: '1' },
  })
  const call = async (path: string, body?: object): Promise<string> => {
    const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }
    const response = await fetch(server.clientUrl + path, { ...request, signal: AbortSignal.timeout(30_000) })
    return `${response.status} ${await response.text()}`
  }
  const pair = { key: key.toString('base64') }
  await call('/v3/lease/grant', { ID: 1, TTL: 600 })
  await call('/v3/kv/put', pair)
  await disk.whileFrozen(async () => {
    let response: string | undefined
    void call('/v3/kv/put', pair)
      .catch(String)
      .then((text) => (response = text))
    await eventually('the failure of a put', SOON_MS, async () => {
      for (const path of ['/livez', '/metrics']) assert.match(await call(path), /^200/)
      assert.match(await call('/v3/maintenance/status', {}), /^200/)
      assert.match(await call('/v3/kv/range', { ...pair, serializable: true }), /"version":"1"/)
      assert.match(await call('/v3/lease/keepalive', { ID: 1 }), /"TTL":"600"/)
      return response
    })
    assert.doesNotMatch(response!, /^200/)
  })
  await eventually(
    'a put',
    SOON_MS,
    async () => (await call('/v3/kv/put', pair)).startsWith('200') || undefined,
  )
})
