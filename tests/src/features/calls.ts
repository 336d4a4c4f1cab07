// The expected behaviour of each gRPC method for a fully authorized caller, under any combination of features.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import {
  type Codec,
  type ServiceMethod,
  authpb,
  etcdserverpb,
  etcdts,
  healthpb,
  v3electionpb,
  v3lockpb,
} from '@etcd-ts/api'
import { reservePort } from '@etcd-ts/testkit'
import { addRole, addUser, signIn } from '../auth/users.ts'
import type { World } from './world.ts'

/** A request and its expected outcome. */
export interface Plan<Request = object, Response = never> {
  readonly request: Request
  /** For an endless stream: the number of responses to wait for. */
  readonly count?: number
  /** Default: the call succeeds. */
  readonly error?: RegExp
  /** Checks the responses and the state of the cluster, and undoes what would disturb other rows. */
  check?(first: Response, all: readonly Response[]): unknown
}

export interface Traits {
  /** The method name in the call's audit record; `true` for its own name. By default, it is not audited. */
  readonly audited?: true | string
  readonly isServedByLearners?: true
  /** Default: the header has the ids of cluster and member, and the revision of the store. */
  readonly header?: 'none' | 'withoutRevision'
}

export interface CallRow extends Traits {
  readonly method: ServiceMethod
  /**
   * Prepares the cluster.
   * @param key an unused key prefix
   */
  plan(world: World, key: Buffer): Plan | Promise<Plan>
}

function row<Request, RequestInit extends object, Response, ResponseInit>(
  method: { readonly request: Codec<Request, RequestInit>; readonly response: Codec<Response, ResponseInit> },
  traits: Traits,
  plan: (
    world: World,
    key: Buffer,
  ) => Plan<NoInfer<RequestInit>, NoInfer<Response>> | Promise<Plan<NoInfer<RequestInit>, NoInfer<Response>>>,
): CallRow {
  return { method: method as unknown as ServiceMethod, ...traits, plan }
}

const { AuthService: Auth, ClusterService: Cluster, KVService: KV, LeaseService: Lease } = etcdserverpb
const { MaintenanceService: Maintenance, WatchService: Watch } = etcdserverpb
const { DiagnosticsService: Diagnostics } = etcdts
const { LockService: Lock } = v3lockpb
const { ElectionService: Election } = v3electionpb
const { HealthService: Health, ServingStatus } = healthpb

const READ: Traits = {}
const CHANGE: Traits = { audited: true }
const MEMBERSHIP: Traits = { audited: true, header: 'withoutRevision' }

const value = Buffer.from('value')
const TTL = 3600n
const LARGE_VALUE_BYTES = 100_000
const text = (bytes: Uint8Array | undefined): string | undefined => bytes && Buffer.from(bytes).toString()
const below = (key: Buffer): { key: Buffer; rangeEnd: Buffer } => ({
  key,
  rangeEnd: Buffer.from(`${key.toString()}~`),
})

async function valueAt({ admin }: World, key: Uint8Array): Promise<string | undefined> {
  return text((await admin.call(KV.Range, { key })).kvs[0]?.value)
}

/**
 * Writes `count` keys with the prefix `key`.
 * @returns the keys, in order
 */
async function putKeys({ admin }: World, key: Buffer, count: number, bytes = value): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, i) => `${key.toString()}${100 + i}`)
  const success = keys.map((each) => ({
    request: { case: 'requestPut', value: { key: Buffer.from(each), value: bytes } } as const,
  }))
  await admin.call(KV.Txn, { success })
  return keys
}

async function grant({ admin }: World): Promise<bigint> {
  return (await admin.call(Lease.LeaseGrant, { TTL })).ID
}

async function campaign(world: World, name: Buffer): Promise<v3electionpb.LeaderKey> {
  return (await world.admin.call(Election.Campaign, { name, value, lease: await grant(world) })).leader!
}

/** A peer URL with no listener. */
async function newPeerUrls({ parts }: World): Promise<string[]> {
  return [`http://127.0.0.1:${await reservePort(parts.scope)}`]
}

async function addLearner(world: World): Promise<bigint> {
  const request = { peerURLs: await newPeerUrls(world), isLearner: true }
  return (await world.admin.call(Cluster.MemberAdd, request)).member!.ID
}

async function memberOf({ admin }: World, id: bigint): Promise<etcdserverpb.Member | undefined> {
  return (await admin.call(Cluster.MemberList, { linearizable: true })).members.find(({ ID }) => ID === id)
}

async function newUser(world: World, ...roles: string[]): Promise<string> {
  const name = world.newName()
  await addUser(world.admin, name, ...roles)
  return name
}

async function newRole(world: World): Promise<string> {
  const name = world.newName()
  await addRole(world.admin, name, [['READ', 'a']])
  return name
}

async function rolesOf({ admin }: World, name: string): Promise<string[]> {
  return (await admin.call(Auth.UserGet, { name })).roles
}

async function permittedKeys({ admin }: World, role: string): Promise<unknown[]> {
  return (await admin.call(Auth.RoleGet, { role })).perm.map(({ key }) => text(key))
}

/** Asserts whether authentication is enabled, and then restores the setting of this case. */
async function expectAuth({ admin, hasAuth }: World, isEnabled: boolean): Promise<void> {
  assert.equal((await admin.call(Auth.AuthStatus, {})).enabled, isEnabled)
  if (hasAuth === isEnabled) return
  if (isEnabled) admin.token = await signIn(admin, 'root')
  await admin.call(hasAuth ? Auth.AuthEnable : Auth.AuthDisable, {})
  admin.token = hasAuth ? await signIn(admin, 'root') : undefined
}

export const callRows: readonly CallRow[] = [
  row(KV.Range, READ, async (world, key) => {
    const keys = await putKeys(world, key, 3)
    return {
      request: below(key),
      check: ({ kvs }) =>
        assert.deepEqual(
          kvs.map((kv) => text(kv.key)),
          keys,
        ),
    }
  }),
  row(KV.Range, { isServedByLearners: true }, async (world, key) => {
    await world.admin.call(KV.Put, { key, value })
    return {
      request: { key, serializable: true },
      check: ({ kvs }) => assert.equal(text(kvs[0]?.value), 'value'),
    }
  }),
  row(KV.RangeStream, { header: 'none' }, async (world, key) => {
    const keys = await putKeys(world, key, 40)
    return {
      request: below(key),
      async check(_, all) {
        assert.ok(all.length > 1, 'several chunks')
        assert.deepEqual(
          all.flatMap(({ rangeResponse }) => rangeResponse!.kvs.map((kv) => text(kv.key))),
          keys,
        )
        assert.equal(all.at(-1)!.rangeResponse!.header!.revision, await world.revision())
      },
    }
  }),
  row(KV.Put, CHANGE, (world, key) => ({
    request: { key, value },
    check: async () => assert.equal(await valueAt(world, key), 'value'),
  })),
  row(KV.DeleteRange, CHANGE, async (world, key) => {
    await world.admin.call(KV.Put, { key, value })
    return {
      request: { key, prevKv: true },
      async check({ deleted, prevKvs }) {
        assert.deepEqual(
          [deleted, text(prevKvs[0]?.value), await valueAt(world, key)],
          [1, 'value', undefined],
        )
      },
    }
  }),
  row(KV.Txn, CHANGE, (world, key) => ({
    request: {
      compare: [{ key, targetUnion: { case: 'version' as const, value: 1n } }],
      failure: [{ request: { case: 'requestPut' as const, value: { key, value } } }],
    },
    check: async ({ succeeded }) =>
      assert.deepEqual([succeeded, await valueAt(world, key)], [false, 'value']),
  })),
  // A response that is sent in chunks.
  row(KV.Txn, CHANGE, async (world, key) => {
    const large = Buffer.alloc(LARGE_VALUE_BYTES, 'v')
    await putKeys(world, key, 4, large)
    const range = { request: { case: 'requestRange', value: below(key) } } as const
    return {
      request: { success: [range, { request: { case: 'requestDeleteRange' as const, value: below(key) } }] },
      async check({ responses: [first], header }) {
        assert.ok(first?.response?.case === 'responseRange')
        assert.deepEqual(
          first.response.value.kvs.map((kv) => large.equals(kv.value)),
          [true, true, true, true],
        )
        // Compact, to keep snapshots small.
        await world.admin.call(KV.Compact, { revision: BigInt(header!.revision), physical: true })
      },
    }
  }),
  row(KV.Compact, CHANGE, async (world, key) => {
    const revision = BigInt((await world.admin.call(KV.Put, { key })).header!.revision)
    return {
      request: { revision, physical: true },
      check: () => assert.rejects(world.admin.call(KV.Range, { key, revision: revision - 1n }), /compacted/),
    }
  }),
  row(Watch.Watch, READ, async (world, key) => {
    const keys = await putKeys(world, key, 3)
    const create = { ...below(key), startRevision: BigInt(await world.revision()) }
    return {
      request: { requestUnion: { case: 'createRequest' as const, value: create } },
      count: 2,
      check: ({ created }, all) =>
        assert.deepEqual([created, all[1]?.events.map(({ kv }) => text(kv?.key))], [true, keys]),
    }
  }),

  row(Lease.LeaseGrant, CHANGE, ({ admin }) => ({
    request: { TTL },
    check: async ({ ID }) => assert.equal((await admin.call(Lease.LeaseTimeToLive, { ID })).grantedTTL, TTL),
  })),
  row(etcdts.LeasesService.RevokeEmpty, CHANGE, async (world) => {
    if (world.parts.features.role !== 'leader') return { request: {}, error: /not leader/ }
    const ID = await grant(world)
    return { request: { leases: [{ ID, TTL }] }, check: ({ revoked }) => assert.deepEqual(revoked, [ID]) }
  }),
  row(Lease.LeaseRevoke, CHANGE, async (world, key) => {
    const ID = await grant(world)
    await world.admin.call(KV.Put, { key, value, lease: ID })
    return { request: { ID }, check: async () => assert.equal(await valueAt(world, key), undefined) }
  }),
  row(Lease.LeaseKeepAlive, READ, async (world) => {
    const ID = await grant(world)
    return {
      request: { ID },
      count: 1,
      check: (renewed) => assert.deepEqual([renewed.ID, renewed.TTL], [ID, TTL]),
    }
  }),
  row(Lease.LeaseTimeToLive, READ, async (world, key) => {
    const ID = await grant(world)
    await world.admin.call(KV.Put, { key, lease: ID })
    return { request: { ID, keys: true }, check: ({ keys }) => assert.deepEqual(keys.map(text), [text(key)]) }
  }),
  row(Lease.LeaseLeases, READ, async (world) => {
    const id = await grant(world)
    return { request: {}, check: ({ leases }) => assert.ok(leases.some(({ ID }) => ID === id)) }
  }),

  row(Cluster.MemberAdd, MEMBERSHIP, async (world) => {
    const peerURLs = await newPeerUrls(world)
    return {
      request: { peerURLs, isLearner: true },
      async check({ member }) {
        assert.deepEqual((await memberOf(world, member!.ID))?.peerURLs, peerURLs)
        await world.admin.call(Cluster.MemberRemove, { ID: member!.ID })
      },
    }
  }),
  row(Cluster.MemberRemove, MEMBERSHIP, async (world) => {
    const ID = await addLearner(world)
    return { request: { ID }, check: async () => assert.equal(await memberOf(world, ID), undefined) }
  }),
  row(Cluster.MemberUpdate, MEMBERSHIP, async (world) => {
    const [ID, peerURLs] = [await addLearner(world), await newPeerUrls(world)]
    return {
      request: { ID, peerURLs },
      async check() {
        assert.deepEqual((await memberOf(world, ID))?.peerURLs, peerURLs)
        await world.admin.call(Cluster.MemberRemove, { ID })
      },
    }
  }),
  row(etcdts.MembershipService.SetWanted, MEMBERSHIP, () => ({
    request: { name: 'nobody' },
    check: ({ recorded }) => assert.equal(recorded, false),
  })),
  // Only the leader can detect this error.
  row(Cluster.MemberPromote, MEMBERSHIP, async (world) => {
    const ID = await addLearner(world)
    const check = (): Promise<unknown> => world.admin.call(Cluster.MemberRemove, { ID })
    return { request: { ID }, error: /in sync with leader/, check }
  }),
  row(Cluster.MemberList, { header: 'none' }, ({ parts: { target, other } }) => ({
    request: { linearizable: true },
    check({ members }) {
      // The gRPC proxy lists itself.
      if (members.length === 1 && members[0]!.ID === 0n) return
      assert.deepEqual(new Set(members.map(({ ID }) => ID)), new Set([target.id, other.id]))
    },
  })),

  row(Maintenance.Alarm, CHANGE, ({ admin, parts: { target } }) => {
    const { ACTIVATE, DEACTIVATE } = etcdserverpb.AlarmAction
    const alarm = { memberID: target.id, alarm: etcdserverpb.AlarmType.NOSPACE }
    return {
      request: { action: ACTIVATE, ...alarm },
      async check() {
        assert.equal((await admin.call(Maintenance.Alarm, { action: DEACTIVATE, ...alarm })).alarms.length, 1)
      },
    }
  }),
  row(Maintenance.Status, { isServedByLearners: true }, ({ parts: { features, target, other } }) => ({
    request: {},
    check({ leader, isLearner }) {
      assert.deepEqual(
        [leader, isLearner],
        [features.role === 'leader' ? target.id : other.id, !target.isVoter],
      )
    },
  })),
  row(Maintenance.Defragment, { audited: true, header: 'none' }, async (world, key) => {
    await world.admin.call(KV.Put, { key, value })
    return { request: {}, check: async () => assert.equal(await valueAt(world, key), 'value') }
  }),
  row(Maintenance.Hash, READ, ({ admin }) => ({
    request: {},
    check: async ({ hash }) => assert.equal(hash, (await admin.call(Maintenance.Hash, {})).hash),
  })),
  row(Maintenance.HashKV, READ, ({ admin }) => ({
    request: {},
    check: async ({ hash }) => assert.equal(hash, (await admin.call(Maintenance.HashKV, {})).hash),
  })),
  row(Maintenance.Snapshot, { isServedByLearners: true, header: 'none' }, async (world, key) => {
    await world.admin.call(KV.Put, { key, value })
    return {
      request: {},
      check(_, all) {
        const file = Buffer.concat(all.map(({ blob }) => blob))
        const [database, digest] = [file.subarray(0, -32), file.subarray(-32)]
        assert.deepEqual(createHash('sha256').update(database).digest(), digest)
        assert.ok(database.includes(key), 'the newest key is in the snapshot')
      },
    }
  }),
  row(etcdts.BackupService.V2Changes, READ, () => ({
    request: { whole: true },
    check: ({ blob }) => assert.match(text(blob)!, /^\{"Root":/),
  })),
  row(Maintenance.MoveLeader, { audited: true, header: 'none' }, ({ parts }) => {
    const { features, cluster, target, other } = parts
    const request = { targetID: other.id }
    if (features.role !== 'leader') return { request, error: /not leader/ }
    return {
      request,
      async check() {
        assert.equal((await target.status()).leader, other.id)
        await cluster.moveLeader(target)
        await cluster.settled()
      },
    }
  }),
  row(Maintenance.Downgrade, CHANGE, () => ({
    request: { action: etcdserverpb.DowngradeAction.VALIDATE, version: '1.0' },
    error: /invalid downgrade target version/,
  })),

  row(Auth.AuthEnable, CHANGE, (world) => ({ request: {}, check: () => expectAuth(world, true) })),
  row(Auth.AuthDisable, CHANGE, (world) => ({ request: {}, check: () => expectAuth(world, false) })),
  row(Auth.AuthStatus, READ, ({ hasAuth }) => ({
    request: {},
    check: ({ enabled }) => assert.equal(enabled, hasAuth),
  })),
  row(Auth.Authenticate, READ, ({ admin, hasAuth }) => {
    const request = { name: 'plain', password: 'plain' }
    if (!hasAuth) return { request, error: /authentication is not enabled/ }
    return {
      request,
      check: ({ token }) => admin.call(Auth.UserGet, { name: 'plain' }, { metadata: { token } }),
    }
  }),
  row(Auth.UserAdd, CHANGE, (world) => {
    const name = world.newName()
    return {
      request: { name, password: name },
      check: async () => assert.deepEqual(await rolesOf(world, name), []),
    }
  }),
  row(Auth.UserGet, READ, () => ({
    request: { name: 'reader' },
    check: ({ roles }) => assert.deepEqual(roles, ['reader']),
  })),
  row(Auth.UserList, READ, () => ({
    request: {},
    check: ({ users }) => assert.ok(users.includes('writer')),
  })),
  row(Auth.UserDelete, CHANGE, async (world) => {
    const name = await newUser(world)
    return { request: { name }, check: () => assert.rejects(rolesOf(world, name), /user name not found/) }
  }),
  row(Auth.UserChangePassword, CHANGE, async (world) => {
    const name = await newUser(world)
    return {
      request: { name, password: 'new' },
      check: () => world.hasAuth && signIn(world.admin, name, 'new'),
    }
  }),
  row(Auth.UserGrantRole, CHANGE, async (world) => {
    const user = await newUser(world)
    return {
      request: { user, role: 'reader' },
      check: async () => assert.deepEqual(await rolesOf(world, user), ['reader']),
    }
  }),
  row(Auth.UserRevokeRole, CHANGE, async (world) => {
    const name = await newUser(world, 'reader')
    return {
      request: { name, role: 'reader' },
      check: async () => assert.deepEqual(await rolesOf(world, name), []),
    }
  }),
  row(Auth.RoleAdd, CHANGE, (world) => {
    const name = world.newName()
    return { request: { name }, check: async () => assert.deepEqual(await permittedKeys(world, name), []) }
  }),
  row(Auth.RoleGet, READ, () => ({
    request: { role: 'reader' },
    check: ({ perm }) =>
      assert.deepEqual(
        perm.map(({ key }) => text(key)),
        ['k'],
      ),
  })),
  row(Auth.RoleList, READ, () => ({
    request: {},
    check: ({ roles }) => assert.ok(roles.includes('writer')),
  })),
  row(Auth.RoleDelete, CHANGE, async (world) => {
    const role = await newRole(world)
    return {
      request: { role },
      check: () => assert.rejects(permittedKeys(world, role), /role name not found/),
    }
  }),
  row(Auth.RoleGrantPermission, CHANGE, async (world, key) => {
    const name = await newRole(world)
    return {
      request: { name, perm: { permType: authpb.PermissionType.WRITE, key } },
      check: async () => assert.deepEqual(await permittedKeys(world, name), ['a', text(key)]),
    }
  }),
  row(Auth.RoleRevokePermission, CHANGE, async (world) => {
    const role = await newRole(world)
    return {
      request: { role, key: Buffer.from('a') },
      check: async () => assert.deepEqual(await permittedKeys(world, role), []),
    }
  }),

  row(Lock.Lock, { audited: 'Txn' }, async (world, name) => ({
    request: { name, lease: await grant(world) },
    check: async ({ key }) => assert.equal(await valueAt(world, key), ''),
  })),
  row(Lock.Unlock, { audited: 'DeleteRange' }, async (world, name) => {
    const { key } = await world.admin.call(Lock.Lock, { name, lease: await grant(world) })
    return { request: { key }, check: async () => assert.equal(await valueAt(world, key), undefined) }
  }),
  row(Election.Campaign, { audited: 'Txn' }, async (world, name) => ({
    request: { name, value, lease: await grant(world) },
    check: async ({ leader }) => assert.equal(await valueAt(world, leader!.key), 'value'),
  })),
  row(Election.Proclaim, { audited: 'Txn' }, async (world, name) => {
    const leader = await campaign(world, name)
    return {
      request: { leader, value: Buffer.from('new') },
      check: async () => assert.equal(await valueAt(world, leader.key), 'new'),
    }
  }),
  row(Election.Leader, READ, async (world, name) => {
    const { key } = await campaign(world, name)
    return { request: { name }, check: ({ kv }) => assert.equal(text(kv?.key), text(key)) }
  }),
  row(Election.Observe, READ, async (world, name) => {
    const { key } = await campaign(world, name)
    return { request: { name }, count: 1, check: ({ kv }) => assert.equal(text(kv?.key), text(key)) }
  }),
  row(Election.Resign, { audited: 'Txn' }, async (world, name) => {
    const leader = await campaign(world, name)
    return {
      request: { leader },
      check: async () => assert.equal(await valueAt(world, leader.key), undefined),
    }
  }),

  row(Diagnostics.Usage, { isServedByLearners: true }, (_, prefix) => ({
    request: { prefix },
    check: ({ total, restricted }) =>
      assert.deepEqual([text(total?.name), total?.keys, restricted], [text(prefix), 0, false]),
  })),
  row(Diagnostics.Activity, { isServedByLearners: true }, () => ({
    request: {},
    check: ({ name, load }) => assert.ok(name !== '' && load!.durationMs > 0 && load!.quotaBytes > 0),
  })),
  row(Diagnostics.History, { isServedByLearners: true }, () => ({
    request: {},
    check: ({ points }) => assert.ok(points.every(({ timeMs, sizeBytes }) => timeMs > 0 && sizeBytes > 0)),
  })),
  row(Diagnostics.Report, { isServedByLearners: true }, () => ({
    request: {},
    check: ({ header, members, leader }) => {
      for (const id of [header?.memberId, leader]) assert.ok(members.some(({ ID }) => ID === id))
    },
  })),

  row(Health.Check, { header: 'none' }, () => ({
    request: {},
    check: ({ status }) => assert.equal(status, ServingStatus.SERVING),
  })),
  row(Health.List, { header: 'none' }, () => ({
    request: {},
    check: ({ statuses }) => assert.deepEqual([...statuses], [['', { status: ServingStatus.SERVING }]]),
  })),
  row(Health.Watch, { header: 'none' }, () => ({
    request: {},
    count: 1,
    check: ({ status }) => assert.equal(status, ServingStatus.SERVING),
  })),
]
