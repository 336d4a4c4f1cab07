// @ts-check
// The volumes of three members with an aged database, whose values are scattered over the file.
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import { ClusterServer } from '../servers.mjs'
import { started } from '../started.mjs'
import { Store } from './store.mjs'
import { createImage } from './volume.mjs'

/** @typedef {{ name: string, command: string[] }} Program */
/**
 * @typedef {object} DataSet
 * @property {string} directory has an image for each member
 * @property {number} keys
 * @property {number} port the first of six, which are fixed because the database has the peer URLs
 * @property {number} fileBytes of the database
 * @property {number} compactRevision
 * @property {number} updates since that revision
 */

/** Each updates a tenth of the keys. */
const ROUNDS = 15
/** With snapshots this frequent, a start has next to no log to replay. */
const AGING_FLAGS = ['--unsafe-no-fsync', '--snapshot-count=50']
/** Beside the database and its copies, for the WAL. */
const SPARE_BYTES = 1 << 30

/** @param {string} directory @param {number} member */
export const imageOf = (directory, member) => join(directory, `m${member + 1}.img`)

/** @param {Program} program @param {number} port */
export function newCluster({ name, command }, port) {
  // An automatic defragmentation would undo the aging.
  const cluster = new ClusterServer(name, name === 'etcd' ? command : [...command, '--auto-defrag=false'])
  started.push(cluster)
  for (const [i, member] of cluster.members.entries())
    Object.assign(member, { port: port + 2 * i, peerPort: port + 2 * i + 1 })
  return cluster
}

/**
 * Builds the data set, unless `parent` has it already. All builds of etcd-ts share one.
 *
 * @param {Program} program
 * @param {{ parent: string, keys: number, port: number }} options
 * @returns {Promise<DataSet>}
 */
export async function dataSetOf(program, { parent, keys, port }) {
  const directory = join(parent, `${program.name === 'etcd' ? 'etcd' : 'etcd-ts'}-${keys}-${port}`)
  const description = join(directory, 'data-set.json')
  if (!existsSync(description)) {
    process.stderr.write(`aging the database of ${program.name} ...\n`)
    mkdirSync(directory, { recursive: true })
    writeFileSync(description, JSON.stringify(await build(program, directory, keys, port)))
  }
  return { directory, keys, port, ...JSON.parse(readFileSync(description, 'utf8')) }
}

/** @param {Program} program @param {string} directory @param {number} keys @param {number} port */
async function build({ name, command }, directory, keys, port) {
  const cluster = newCluster({ name, command: [...command, ...AGING_FLAGS] }, port)
  await cluster.start()
  const store = new Store(cluster, keys, 1)
  await store.putAll(store.sample(keys))
  const updates = Math.floor(keys / 10)
  let compactRevision = 0
  for (let round = 0; round < ROUNDS; round++) {
    compactRevision = await store.revision()
    await store.call(etcdserverpb.KVService.Compact, { revision: BigInt(compactRevision), physical: true })
    await store.putAll(store.sample(updates))
  }
  store.close()
  for (const member of cluster.members) await cluster.caughtUp(member)
  await cluster.stopLeaderLast()
  // etcd purges its WAL at a start, and then only every 30 s. A cold start reads what is left.
  await cluster.start()
  await cluster.stopLeaderLast()
  const sizes = cluster.members.map(
    ({ dataDirectory }) => statSync(join(dataDirectory, 'member/snap/db')).size,
  )
  const fileBytes = Math.max(...sizes)
  for (const [i, { folder }] of cluster.members.entries())
    createImage(folder, imageOf(directory, i), 3 * fileBytes + SPARE_BYTES)
  cluster.remove()
  return { fileBytes, compactRevision, updates }
}
