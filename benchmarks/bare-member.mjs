// The least that a replicated store must do in Node, for bare-cluster.mjs: sockets, a synced log, and a quorum for every
// read and write. It has no HTTP/2, protobuf, checksums, index or database, never elects a leader, and keeps no value.
// Usage: node benchmarks/bare-member.mjs FILE PEERS [LEADER_PORT]
import { once } from 'node:events'
import { fdatasync, fdatasyncSync, openSync, writeSync, writevSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { Kind, Link } from './bare-link.mjs'

const [file, peerCount, leaderPort] = process.argv.slice(2)
/** The file is preallocated, like etcd's WAL, so that a sync writes no metadata. */
const FILE_BYTES = 64 * 2 ** 20
const HEARTBEAT_MS = 100
const zeros = Buffer.alloc(2 ** 20)

const log = openSync(file, 'w')
for (let at = 0; at < FILE_BYTES; at += zeros.length) writeSync(log, zeros)
fdatasyncSync(log)
let position = 0
let unsynced = []
let isSyncing = false

/** All entries that arrive in one iteration, or during a sync, share the next sync. */
function persist(parts, done) {
  unsynced.push({ parts, done })
  if (isSyncing) return
  isSyncing = true
  setImmediate(sync)
}

function sync() {
  const batch = unsynced
  unsynced = []
  isSyncing = batch.length > 0
  if (!isSyncing) return
  const parts = batch.flatMap((entry) => entry.parts)
  position = (position + writevSync(log, parts, position)) % FILE_BYTES
  fdatasync(log, () => {
    for (const { done } of batch) done()
    sync()
  })
}

const followers = []
/** The callbacks that wait for a response, by message id. */
const waiting = new Map()
let lastId = 0

function ask(links, kind, parts, done) {
  waiting.set(++lastId, done)
  for (const link of links) link.send(kind, lastId, parts)
}

function receive(link, kind, id, parts) {
  const respond = (bytes = 0) => link.send(Kind.done, id, [zeros.subarray(0, bytes)])
  if (kind === Kind.join) followers.push(link)
  else if (kind === Kind.confirm) respond()
  else if (kind === Kind.append) persist(parts, respond)
  else if (kind === Kind.get) confirm(() => respond(Buffer.concat(parts).readUInt32LE()))
  else if (kind === Kind.put) replicate(parts, respond)
  else {
    waiting.get(id)?.()
    waiting.delete(id)
  }
}

function confirm(done) {
  if (leader !== undefined) ask([leader], Kind.get, [zeros.subarray(0, 4)], done)
  else if (followers.length > 0) ask(followers.slice(0, 1), Kind.confirm, [], done)
  else done()
}

function replicate(parts, done) {
  if (leader !== undefined) return ask([leader], Kind.put, parts, done)
  if (followers.length === 0) return persist(parts, done)
  let missing = 2
  const acknowledge = () => --missing === 0 && done()
  ask(followers, Kind.append, parts, acknowledge)
  persist(parts, acknowledge)
}

const leader =
  leaderPort === undefined ? undefined : new Link(connect(Number(leaderPort), '127.0.0.1'), receive)
if (leader !== undefined) leader.send(Kind.join, 0, [])
else if (Number(peerCount) > 0) setInterval(() => ask(followers, Kind.confirm, [], () => {}), HEARTBEAT_MS)

const server = createServer((socket) => new Link(socket, receive)).listen(0, '127.0.0.1')
await once(server, 'listening')
console.log(server.address().port)
