/** What a year brings to a member. Names, keys and IDs never repeat, so whatever is kept for one of them accumulates. */
import assert from 'node:assert/strict'
import { randomBytes, randomUUID } from 'node:crypto'
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  type ClusterProcess,
  GrpcClient,
  type TlsFiles,
  eventually,
  watchCancel,
  watchCreate,
} from '@etcd-ts/testkit'
import { addRole, addUser, signIn } from '../auth/users.ts'
import { type Draft, TRUE, commonNames, der, issue, keyOf, sequence } from '../certificates/issue.ts'
import { SOON_MS } from '../common/cluster-faults.ts'
import { databaseOf, flipBits } from '../corruption/corrupt-value.ts'
import { lineAfter } from './slopes-levels.ts'

const { AuthService, KVService, LeaseService, MaintenanceService, WatchService } = etcdserverpb

export const WATCHERS_PER_CONNECTION = 10

const newKey = (): Buffer => Buffer.from(`/${randomUUID()}`)

/** A client connects and creates watchers. After an event for each, it cancels one and abandons the others. */
export async function connectAndWatch({ endpoint, server }: ClusterMember): Promise<void> {
  const grpc = new GrpcClient(endpoint, server.tlsFiles)
  try {
    const key = newKey()
    let responses = 0
    const received = (count: number) => eventually('watch responses', SOON_MS, () => responses === count)
    const stream = grpc.open(WatchService.Watch, () => responses++)
    for (let i = 0; i < WATCHERS_PER_CONNECTION; i++)
      stream.send(watchCreate({ key: String(key), rangeEnd: i % 2 === 0 ? '' : String(key) + i }))
    await received(WATCHERS_PER_CONNECTION)
    await grpc.call(KVService.Put, { key })
    await received(2 * WATCHERS_PER_CONNECTION)
    stream.send(watchCancel(0n))
    await received(2 * WATCHERS_PER_CONNECTION + 1)
    stream.cancel()
  } finally {
    grpc.close()
  }
}

/** One lease in twenty expires, and the others are revoked. One in ten has a key and is renewed. */
export async function useLease({ grpc }: ClusterMember, i: number): Promise<void> {
  const expires = i % 20 === 0
  const { ID } = await grpc.call(LeaseService.LeaseGrant, { TTL: expires ? 1n : 600n })
  if (expires) return
  if (i % 10 === 1) {
    await grpc.call(KVService.Put, { key: newKey(), lease: ID })
    const { path, request } = LeaseService.LeaseKeepAlive
    assert.equal((await grpc.stream(path, request.encode({ ID }), SOON_MS)).code, 0)
  }
  await grpc.call(LeaseService.LeaseRevoke, { ID })
}

/** Renews leases that do not exist, as clients do that come too late. */
export async function renewLate({ grpc }: ClusterMember, leases: number): Promise<void> {
  let responses = 0
  const stream = grpc.open(LeaseService.LeaseKeepAlive, () => responses++)
  for (let i = 0; i < leases; i++) stream.send({ ID: randomBytes(8).readBigInt64BE() })
  await eventually('the renewals', SOON_MS, () => responses === leases)
  stream.halfClose()
}

/** A user with its own role authenticates, reads a key, and is deleted. */
export async function useAccount({ grpc }: ClusterMember): Promise<void> {
  const name = randomUUID()
  await addRole(grpc, name, [['READ', name]])
  await addUser(grpc, name, name)
  // The token is short-lived, and may expire first on a busy machine.
  await eventually('a read', SOON_MS, async () =>
    grpc.call(KVService.Range, { key: Buffer.from(name) }, { metadata: { token: await signIn(grpc, name) } }),
  )
  await grpc.call(AuthService.UserDelete, { name })
  await grpc.call(AuthService.RoleDelete, { role: name })
}

export const saveSnapshot = ({ grpc }: ClusterMember): Promise<unknown> =>
  grpc.stream(MaintenanceService.Snapshot.path, new Uint8Array(), SOON_MS)

export const defragment = ({ grpc }: ClusterMember): Promise<unknown> =>
  grpc.call(MaintenanceService.Defragment, {})

/** Deletes the clients' keys, and all history. */
export async function compact({ grpc }: ClusterMember): Promise<void> {
  const { header } = await grpc.call(KVService.DeleteRange, {
    key: Buffer.from('/'),
    rangeEnd: Buffer.from('0'),
  })
  await grpc.call(KVService.Compact, { revision: BigInt(header!.revision), physical: true })
}

/** Corrupts a value on disk, and waits until the scrub has found it and the member serves it again. */
export async function corruptAndRepair(member: ClusterMember): Promise<void> {
  // The value has pages of its own, so later writes do not move it.
  const [key, value] = [Buffer.from('corrupt'), randomBytes(16_384)]
  await member.grpc.call(KVService.Put, { key, value })
  await member.grpc.call(MaintenanceService.Hash, {}) // waits for a commit
  await lineAfter(member, /repaired the database/, () =>
    flipBits(databaseOf(member), value.subarray(8_192, 8_224)),
  )
  const { kvs } = await eventually('a read', SOON_MS, () => member.grpc.call(KVService.Range, { key }))
  assert.deepEqual(Buffer.from(kvs[0]!.value), value)
}

/** A learner joins, catches up from a snapshot, and is promoted. */
export async function addVoter(cluster: ClusterProcess): Promise<ClusterMember> {
  const member = await cluster.join({ learner: true })
  await member.receivedSnapshot()
  await cluster.promote(member, cluster.members[0])
  return member
}

const ca: Draft = {
  subject: commonNames(['ca']),
  key: keyOf('P-256', 'ca'),
  version: 3,
  serial: 1,
  days: [-1, 365],
  hash: 'sha256',
  extensions: { '2.5.29.19': { value: sequence(TRUE) } },
}
const altNames = sequence(der(0x82, 'localhost'), der(0x87, Buffer.of(127, 0, 0, 1)))
const leaf: Draft = {
  ...ca,
  subject: commonNames(['root']),
  extensions: { '2.5.29.17': { value: altNames } },
}

/** One certificate for all members, which also authenticates clients as `root`. */
export function writeTlsFiles(directory: string): TlsFiles {
  const write = (name: string, pem: string | Buffer): string => {
    writeFileSync(join(directory, name), pem)
    return join(directory, name)
  }
  return {
    caFile: write('ca.crt', issue(ca, ca)),
    certFile: write('root.crt', issue(leaf, ca)),
    keyFile: write('root.key', leaf.key.export({ type: 'pkcs8', format: 'pem' })),
  }
}

/** Issues the certificate again, with a new signature, and waits until the members have reloaded it. */
export async function renewCertificate(members: readonly ClusterMember[]): Promise<void> {
  const { certFile } = members[0]!.server.tlsFiles!
  writeFileSync(`${certFile}.new`, issue(leaf, ca))
  renameSync(`${certFile}.new`, certFile)
  await Promise.all(
    members.map(async (member) => {
      await lineAfter(member, /checking the TLS files/, () => member.server.signal('SIGHUP'))
      await member.status() // follows the reload, which is synchronous
    }),
  )
}
