// The large requests, and other work that grows with the store. A row either reuses the data of earlier rows or
// prepares its own.
import { spawn } from 'node:child_process'
import { etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import { fill, fillV2, grantLeases } from '../fill.mjs'
import { grpcCall, h1Call } from '../loads.mjs'
import { runClient } from './clients.mjs'
import { recordRequests, runUnread } from './unread.mjs'

const UNREAD_MS = 12_000
/** With values of 256 bytes these come to 30 MB. */
const UNREAD_KEYS = 100_000
const LEASE = 7n
const GROWING_LEASE = 8n
/**
 * Entries between snapshots. The log retains 5,000 more, so a follower that misses twice this many needs a snapshot.
 */
export const SNAPSHOT_COUNT = 10_000
const MISSED_WRITES = 2 * SNAPSHOT_COUNT

const from = Buffer.from('fair/')
const to = Buffer.from('fair0')
const all = { key: from, rangeEnd: to }
const allAsJson = { key: from.toString('base64'), range_end: to.toString('base64') }
const put = { request: { case: 'requestPut', value: { key: Buffer.from('written') } } }
const NOTHING = new Uint8Array()
const RANGE_STREAM = '/etcdserverpb.KV/RangeStream'
const HASH_KV = '/etcdserverpb.Maintenance/HashKV'
const SNAPSHOT = '/etcdserverpb.Maintenance/Snapshot'

/** The value of the i-th key: as long as the others, and in no order. */
export const valueOf = (i) => Buffer.from(String((i * 48_271) % 99_999_989).padStart(8, '0'))

/** Sends the same request `count` times concurrently, and reads the responses as fast as they arrive. */
function large(name, call, count = 1) {
  const run = async ({ port }, signal) => {
    const options = ['-n', String(count), '-c', String(count), '-m', '1']
    const windows = call.options.includes('--h1') ? [] : ['-w', '30', '-W', '30']
    const url = `http://127.0.0.1:${port}${call.path}`
    const child = spawn('h2load', [...options, ...windows, ...call.options, url], { stdio: 'ignore', signal })
    child.on('error', () => undefined) // the row was given up
    await new Promise((resolve) => child.once('exit', resolve))
  }
  return { name, run }
}

function ranges(name, count, request) {
  const message = etcdserverpb.RangeRequest.encode({ ...all, ...request })
  return large(name, grpcCall('/etcdserverpb.KV/Range', name.replaceAll(/\W+/g, '-'), message), count)
}

function txn(name, request) {
  const message = etcdserverpb.TxnRequest.encode(request)
  return large(name, grpcCall('/etcdserverpb.KV/Txn', name.replaceAll(/\W+/g, '-'), message))
}

/** Whether a cluster knows RangeStream, which came with etcd 3.7. */
async function hasRangeStream(cluster) {
  const client = cluster.client()
  const message = etcdserverpb.RangeRequest.encode({ ...all, countOnly: true })
  const code = await client.unary(RANGE_STREAM, message).catch((error) => error.code)
  client.close()
  return code !== Code.Unimplemented
}

/** All members compute their hashes at the same time. */
function corruptionCheck() {
  const name = 'HashKV on all members, like a corruption check'
  const { run } = oneCall(name, HASH_KV, NOTHING)
  return { name, run: ({ members }, signal) => Promise.all(members.map((member) => run(member, signal))) }
}

/** Connections that request large responses with a flow-control window of zero. */
function unread(connections, times) {
  const range = { key: Buffer.from('unread/'), rangeEnd: Buffer.from('unread0') }
  const message = etcdserverpb.RangeRequest.encode(range)
  let bytes
  const prepare = async (cluster) => {
    bytes = await recordRequests('/etcdserverpb.KV/Range', message, times)
    await fill(cluster, 'unread/', UNREAD_KEYS)
  }
  return {
    name: `${connections} clients that never read, ${times} ranges of 30 MB each`,
    prepare,
    run: ({ port }, signal) => runUnread({ port, bytes, connections, forMs: UNREAD_MS }, signal),
  }
}

/** One request with a small response, which may take minutes. @param prepare creates the data that it needs */
function oneCall(name, path, request, prepare) {
  const run = async (cluster, signal) => {
    const client = cluster.client()
    const message = typeof request === 'function' ? await request(client, cluster) : request
    const failed = (error) => process.stderr.write(`${name}: ${error.message}\n`)
    await client.unary(path, message, { signal }).catch(failed)
    client.close()
  }
  return { name, run, prepare }
}

/** Refills the store with keys that are attached to one lease. */
async function fillLease(cluster, keys, lease, inFlight) {
  const client = cluster.client()
  const grant = etcdserverpb.LeaseGrantRequest.encode({ ID: lease, TTL: 1_000_000n })
  await client.unary('/etcdserverpb.Lease/LeaseGrant', grant)
  client.close()
  await fill(cluster, 'fair/', keys, { makeValue: valueOf, lease, inFlight })
}

/** A transaction deletes all keys and returns their pairs, while a page like the web console watches them. */
function watchedDeletion() {
  const deletion = { request: { case: 'requestDeleteRange', value: { ...all, prevKv: true } } }
  const { name, run: deleteAll } = txn('a transaction that deletes and returns them, watched as JSON', {
    success: [deletion],
  })
  const message = JSON.stringify({ create_request: allAsJson })
  const run = async (cluster, signal) => {
    let deleted = Promise.resolve()
    await runClient(
      'watchAsJson',
      { port: cluster.port, message },
      signal,
      () => (deleted = deleteAll(cluster, signal)),
    )
    await deleted
  }
  return { name, run }
}

/** A physical compaction up to the current revision. */
async function compaction(client) {
  const newest = etcdserverpb.RangeResponse.decode(
    await client.unary(
      '/etcdserverpb.KV/Range',
      etcdserverpb.RangeRequest.encode({ key: Buffer.from('small') }),
    ),
  )
  return etcdserverpb.CompactionRequest.encode({ revision: BigInt(newest.header.revision), physical: true })
}

const followerOf = ({ leader, members }) => members.find((member) => member !== leader)

/** A request that makes a follower the leader. */
async function move(_, cluster) {
  return etcdserverpb.MoveLeaderRequest.encode({ targetID: await followerOf(cluster).memberId() })
}

/** A follower that was stopped starts again. @param missed small writes that it has missed */
function comeback(name, missed) {
  let follower
  const prepare = async (cluster) => {
    follower = followerOf(cluster)
    await follower.stop()
    await fill(cluster, 'missed/', missed, { makeValue: valueOf, perTxn: 1, inFlight: 100 })
  }
  const run = async (cluster) => {
    await cluster.startMember(follower)
    await cluster.caughtUp(follower)
    return follower
  }
  return { name, prepare, run }
}

/** Rows that read what is in the store, and leave it as it is. */
function reads(keys) {
  const tenth = Math.ceil(keys / 10)
  const count = new Intl.NumberFormat('en-US').format(tenth)
  const { VALUE } = etcdserverpb.SortTarget
  const range = { request: { case: 'requestRange', value: all } }
  const json = { name: 'json-range', path: '/v3/kv/range', method: 'POST', form: JSON.stringify(allAsJson) }
  const history = etcdserverpb.WatchRequest.encode({
    requestUnion: { case: 'createRequest', value: { ...all, startRevision: 2n } },
  })
  return [
    ranges('a range of all keys', 1, {}),
    ranges('all keys sorted by value, limit 3', 1, {
      limit: 3n,
      sortOrder: etcdserverpb.SortOrder.ASCEND,
      sortTarget: VALUE,
    }),
    ranges(`20 concurrent ranges of ${count} keys`, 20, { limit: BigInt(tenth) }),
    ranges('all keys, filtered by revision', 1, { maxModRevision: 100n }),
    large('a range of all keys as JSON', h1Call(json)),
    {
      ...large(
        'a RangeStream of all keys',
        grpcCall(RANGE_STREAM, 'range-stream', etcdserverpb.RangeRequest.encode(all)),
      ),
      isOffered: hasRangeStream,
    },
    txn('a transaction with a range of all keys', { success: [range] }),
    txn('the same with a put', { success: [put, range] }),
    {
      name: 'a watch of all keys since the first revision',
      run: ({ port }, signal) => runClient('watch', { port, message: history, events: keys }, signal),
    },
    {
      name: 'a snapshot for a backup',
      run: ({ port }, signal) => runClient('download', { port, path: SNAPSHOT, message: NOTHING }, signal),
    },
    oneCall('HashKV', HASH_KV, NOTHING),
    corruptionCheck(),
    oneCall('a defragmentation', '/etcdserverpb.Maintenance/Defragment', NOTHING),
  ]
}

/** Rows that change all keys, in an order in which each finds what it needs. */
function changes(keys) {
  const { EQUAL, NOT_EQUAL } = etcdserverpb.CompareResult
  const { VALUE, VERSION } = etcdserverpb.CompareTarget
  const versions = { ...all, target: VERSION, result: EQUAL, targetUnion: { case: 'version', value: 1n } }
  const values = { ...all, target: VALUE, result: NOT_EQUAL, targetUnion: { case: 'value', value: from } }
  const revoke = etcdserverpb.LeaseRevokeRequest.encode({ ID: LEASE })
  return [
    txn('a transaction that compares the versions of all keys', { compare: [versions], success: [put] }),
    txn('a transaction that compares their values', { compare: [values], success: [put] }),
    oneCall(
      'a DeleteRange of all keys',
      '/etcdserverpb.KV/DeleteRange',
      etcdserverpb.DeleteRangeRequest.encode(all),
    ),
    oneCall('a compaction that removes them', '/etcdserverpb.KV/Compact', compaction),
    oneCall('revoking a lease with all keys', '/etcdserverpb.Lease/LeaseRevoke', revoke, (cluster) =>
      fillLease(cluster, keys, LEASE),
    ),
    {
      name: 'attaching all keys to a lease, 100 per transaction',
      run: (cluster) => fillLease(cluster, keys, GROWING_LEASE, 1),
    },
    watchedDeletion(),
  ]
}

/** Rows for the v2 store, catching up followers, and leases. */
function duties(keys) {
  const tenth = Math.ceil(keys / 10)
  const count = new Intl.NumberFormat('en-US').format(tenth)
  const directory = h1Call({ path: '/v2/keys/fair?recursive=true' })
  const leases = grpcCall('/etcdserverpb.Lease/LeaseLeases', 'leases', NOTHING)
  return [
    {
      ...large(`a v2 directory with ${count} keys`, directory),
      prepare: (cluster) => fillV2(cluster, 'fair', tenth),
      isOffered: ({ hasV2 }) => hasV2,
    },
    comeback('a follower that restarts', 0),
    comeback('a follower that needs a snapshot', MISSED_WRITES),
    { ...large(`a list of ${count} leases`, leases), prepare: (cluster) => grantLeases(cluster, tenth) },
    oneCall('a leader change with these leases', '/etcdserverpb.Maintenance/MoveLeader', move),
  ]
}

/** @param keys in the store, all under one prefix */
export function fairRowsOf(keys) {
  // Real etcd does not survive the last one.
  return [...reads(keys), ...duties(keys), ...changes(keys), unread(100, 5)]
}
