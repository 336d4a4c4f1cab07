// Random requests through every member of a cluster of ours and etcd 3.7, compared with a model of the store.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { type authpb, etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  GrpcKvClient,
  type KvAnswer,
  type KvCall,
  KvGenerator,
  KvModel,
  ManualScope,
  SeededRandom,
  type TxnCall,
  type TxnOperation,
  type UnaryMethod,
  count,
  eventually,
  freeAfter,
  ourServer,
  reservePort,
  seeds,
  show,
  underSeed,
  withoutOpenChoices,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addUser, enableAuth, signIn, signInAtAll } from '../auth/users.ts'
import { fitForRealEtcd, flatten } from '../common/differences.ts'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'

const { AlarmAction, AlarmType, AuthService, ClusterService, KVService, LeaseService, MaintenanceService } =
  etcdserverpb

const callsPerPhase = count({ ci: 120, local: 120 })
const MIB = 1024 * 1024
/** etcd's `--max-txn-ops`, which also limits the nesting of transactions. */
const NESTING_MAX = 500
const LEASE_IDS = [11n, 12n]
const NO_SPACE: KvAnswer = { kind: 'error', code: 8, message: 'etcdserver: mvcc: database space exceeded' }

const txn = (...success: TxnOperation[]): TxnCall => ({ kind: 'txn', compare: [], success, failure: [] })

/** Txns that write and read at `revision`, with each of the two at the top level or nested. */
function writesAndReads(revision: bigint): KvCall[] {
  const range: TxnOperation = { kind: 'range', key: 'a', revision }
  const put: TxnOperation = { kind: 'put', key: 'a', value: `read at ${revision}` }
  const deletion: TxnOperation = { kind: 'deleteRange', key: 'b' }
  return [txn(put, range), txn(range, txn(put)), txn(put, txn(range)), txn(deletion, range)]
}

/** etcd's rule. A txn is serializable if it has no operations but serializable ranges, so also if it only compares. */
function isSerializable(call: KvCall): boolean {
  const operations = call.kind === 'txn' ? [...call.success, ...call.failure] : [call]
  return operations.every((each) => each.kind === 'range' && each.serializable)
}

/** etcd 3.7 omits the leases from a `keys_only` range, and we do not. */
function withoutLeasesOfKeys<Answer extends KvAnswer>(call: KvCall | TxnOperation, answer: Answer): Answer {
  if (call.kind === 'range' && answer.kind === 'range' && call.keysOnly)
    return { ...answer, kvs: answer.kvs.map((kv) => ({ ...kv, lease: 0n })) }
  if (call.kind !== 'txn' || answer.kind !== 'txn') return answer
  const operations = answer.succeeded ? call.success : call.failure
  return {
    ...answer,
    responses: answer.responses.map((each, i) => withoutLeasesOfKeys(operations[i]!, each)),
  }
}

/** What a member has applied, as far as clients can see it. */
async function stateOf({ grpc }: ClusterMember) {
  const { header } = await grpc.call(KVService.Range, { key: Buffer.from('a') })
  const { members } = await grpc.call(ClusterService.MemberList, {})
  const { leases } = await grpc.call(LeaseService.LeaseLeases, {})
  return {
    revision: header!.revision,
    members: new Set(members.map(({ ID }) => ID)),
    leases: new Set(leases.map(({ ID }) => ID)),
    authRevision: (await grpc.call(AuthService.AuthStatus, {})).authRevision,
    users: (await grpc.call(AuthService.UserList, {})).users,
    roles: (await grpc.call(AuthService.RoleList, {})).roles,
  }
}

void describe('a cluster of etcd-ts and etcd 3.7', { skip: skipWithoutOracle }, () => {
  const scope = new ManualScope()
  const model = new KvModel()
  const clients = new Map<ClusterMember, GrpcKvClient>()
  let cluster: ClusterProcess
  let ours: ClusterMember
  let theirs: ClusterMember
  let isFull = false

  before(async () => {
    cluster = await ClusterProcess.start(scope, {
      programs: [ourServer(), oracle, ourServer()],
      flags: (program) => [
        QUICK_PASSWORDS,
        ...(program === oracle
          ? [`--max-request-bytes=${3 * MIB}`, '--strict-reconfig-check=false']
          : ['--cluster-version-max=3.7']),
      ],
    })
    ;[ours, theirs] = cluster.members as [ClusterMember, ClusterMember]
    for (const member of cluster.members) {
      const client = new GrpcKvClient(member.endpoint)
      freeAfter(scope, () => client.close())
      clients.set(member, client)
      await eventually(`${member.name} to reach version 3.7`, 120_000, async () => {
        return (await member.status()).storageVersion === '3.7.0' || undefined
      })
    }
  })
  after(() => scope.end())

  async function compare(member: ClusterMember, call: KvCall): Promise<void> {
    const client = clients.get(member)!
    const operations = flatten(call)
    // A serializable read is comparable only once its member has caught up.
    if (isSerializable(call)) await client.call({ kind: 'range', key: 'a' })
    const where = `${member.program.title} at revision ${model.revision}, compacted ${model.compactRevision}`
    const needsSpace = isFull && operations.some(({ kind }) => kind === 'put')
    const expected = needsSpace ? (model.validate(call) ?? NO_SPACE) : model.call(call)
    const { answer } = await client.call(call)
    const comparable = (each: KvAnswer): KvAnswer => withoutOpenChoices(call, withoutLeasesOfKeys(call, each))
    assert.deepEqual(comparable(answer), comparable(expected), `${where}: ${show(call)} got ${show(answer)}`)
  }

  async function runPhase(random: SeededRandom): Promise<void> {
    const generator = new KvGenerator(random.fork(), { unknownSorts: true })
    for (let i = 0; i < callsPerPhase; i++) {
      const { revision, compactRevision } = model
      const call = generator.next({ revision, compactRevision, leaseIds: LEASE_IDS })
      if (fitForRealEtcd(call)) await compare(random.pick(cluster.members), call)
    }
    await compare(random.pick(cluster.members), {
      kind: 'compact',
      revision: BigInt(model.revision),
      physical: true,
    })
    for (const member of cluster.members) {
      for (const revision of [model.revision + 1000, model.compactRevision - 1, -2, model.revision])
        for (const call of writesAndReads(BigInt(revision))) await compare(member, call)
    }
  }

  async function setFull(member: ClusterMember, value: boolean): Promise<void> {
    const action = value ? AlarmAction.ACTIVATE : AlarmAction.DEACTIVATE
    await member.grpc.call(MaintenanceService.Alarm, { action, memberID: ours.id, alarm: AlarmType.NOSPACE })
    isFull = value
  }

  for (const seed of seeds({ ci: 1, local: 1, lowMax: 2 })) {
    const isOurLead = seed % 2 === 0
    void test(`seed ${seed}: all members follow the model while ${isOurLead ? 'ours' : 'etcd'} leads`, () =>
      underSeed(seed, async () => {
        const random = new SeededRandom(seed)
        await cluster.moveLeader(isOurLead ? ours : theirs)
        for (const ID of LEASE_IDS) {
          await random.pick(cluster.members).grpc.call(LeaseService.LeaseGrant, { ID, TTL: 10_000n })
          model.leases.add(ID)
        }
        await runPhase(random)
        await setFull(random.pick(cluster.members), true)
        await runPhase(random)
        await setFull(random.pick(cluster.members), false)
        await runPhase(random)
        for (const ID of LEASE_IDS) {
          await random.pick(cluster.members).grpc.call(LeaseService.LeaseRevoke, { ID })
          model.revoke(ID)
        }
        await compare(ours, { kind: 'put', key: 'last' })
        const { hash, compactRevision, revision } = await cluster.assertEqualHashes()
        assert.deepEqual({ hash, compactRevision, revision }, model.hashKv())
      }))
  }

  void test('Status, HashKV, Snapshot and RoleGet have the same fields on both', async () => {
    await compare(ours, { kind: 'put', key: 'a' })
    await ours.grpc.call(AuthService.RoleAdd, { name: 'root' })
    await cluster.settled()
    const [actual, expected] = await Promise.all(
      [ours, theirs].map(async ({ grpc }) => {
        const { storageVersion, dbSizeQuota, downgradeInfo } = await grpc.call(MaintenanceService.Status, {})
        const hashes = []
        for (const revision of [0, model.revision - 1]) {
          const { header: _, ...hash } = await grpc.call(MaintenanceService.HashKV, {
            revision: BigInt(revision),
          })
          hashes.push(hash)
        }
        const snapshotVersions = new Set<string>()
        const snapshot = grpc.open(MaintenanceService.Snapshot, ({ version }) =>
          snapshotVersions.add(version),
        )
        snapshot.send({})
        snapshot.halfClose()
        await snapshot.ended
        const { perm } = await grpc.call(AuthService.RoleGet, { role: 'root' })
        return { storageVersion, dbSizeQuota, downgradeInfo, hashes, snapshotVersions, perm }
      }),
    )
    assert.deepEqual(actual, expected)
  })

  /** Sends a request through etcd. Whatever it responds, all members must then be in the same state. */
  async function throughEtcd<Request, RequestInit, Response extends object, ResponseInit>(
    method: UnaryMethod<Request, RequestInit, Response, ResponseInit>,
    request: RequestInit,
  ): Promise<'accepted' | 'rejected'> {
    const outcome = await theirs.grpc.call(method, request).then(
      () => 'accepted' as const,
      () => 'rejected' as const,
    )
    const [actual, expected] = await Promise.all([ours, theirs].map(stateOf))
    assert.deepEqual(actual, expected, `after ${method.path} was ${outcome}`)
    return outcome
  }

  void test('transactions beyond our limits and number ranges apply alike', async () => {
    await cluster.moveLeader(ours)
    await theirs.kill()
    theirs.server.flags = [...theirs.server.flags, `--max-txn-ops=${NESTING_MAX}`]
    await theirs.start()
    const key = Buffer.from('limits')
    const put = { request: { case: 'requestPut', value: { key } } } as const
    for (const depth of [49, 50, NESTING_MAX]) {
      let nested: etcdserverpb.TxnRequestInit = { success: [put] }
      for (let i = 1; i < depth; i++)
        nested = { success: [{ request: { case: 'requestTxn', value: nested } }] }
      const before = (await stateOf(ours)).revision
      // The outcome says nothing, because the response can be too deep for the test's client.
      await throughEtcd(KVService.Txn, nested)
      assert.equal((await stateOf(ours)).revision, before + 1)
    }
    const puts = Array.from(
      { length: 500 },
      (_, i) => ({ request: { case: 'requestPut', value: { key: Buffer.from(`limits ${i}`) } } }) as const,
    )
    assert.equal(await throughEtcd(KVService.Txn, { success: puts }), 'accepted')
    assert.equal(await throughEtcd(KVService.Put, { key, value: new Uint8Array(2 * MIB) }), 'accepted')
    assert.equal(await throughEtcd(KVService.Put, { key: Buffer.alloc(40_000, 'k') }), 'accepted')
    for (const number of [2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)]) {
      const { MOD } = etcdserverpb.CompareTarget
      const { LESS } = etcdserverpb.CompareResult
      const condition = {
        key,
        target: MOD,
        result: LESS,
        targetUnion: { case: 'modRevision', value: number },
      } as const
      await throughEtcd(KVService.Txn, { compare: [condition], success: [put] })
      for (const range of [{ revision: number }, { limit: number, minModRevision: number }])
        await throughEtcd(KVService.Txn, {
          success: [put, { request: { case: 'requestRange', value: { key, ...range } } }],
        })
      await throughEtcd(KVService.Compact, { revision: number })
      await throughEtcd(LeaseService.LeaseGrant, { ID: number, TTL: number > 0 ? number : 9_000_000_000n })
    }
    await throughEtcd(LeaseService.LeaseGrant, { ID: 1n, TTL: 9_000_000_001n })
    await cluster.assertEqualHashes()
  })

  void test('alarms and learners beyond our limits apply alike', async () => {
    const alarms = Array.from({ length: 1001 }, (_, i) => ({
      memberID: BigInt(i + 1),
      alarm: AlarmType.NOSPACE,
    }))
    for (const action of [AlarmAction.ACTIVATE, AlarmAction.DEACTIVATE]) {
      // All at once, the last ones would wait in etcd's queue for longer than its request timeout.
      for (let at = 0; at < alarms.length; at += 50) {
        const batch = alarms.slice(at, at + 50)
        await Promise.all(
          batch.map((alarm) => theirs.grpc.call(MaintenanceService.Alarm, { action, ...alarm })),
        )
      }
      const listed = await ours.grpc.call(MaintenanceService.Alarm, { action: AlarmAction.GET })
      assert.equal(listed.alarms.length, action === AlarmAction.ACTIVATE ? alarms.length : 0)
    }
    const addLearner = async (): Promise<string> =>
      throughEtcd(ClusterService.MemberAdd, {
        peerURLs: [`http://127.0.0.1:${await reservePort(scope)}`],
        isLearner: true,
      })
    assert.deepEqual([await addLearner(), await addLearner()], ['accepted', 'rejected'])
  })

  void test('names, passwords and permissions beyond our limits apply alike', async () => {
    const noPassword = { options: { noPassword: true } }
    for (const name of [1024, 1025, 32_768].map((length) => 'n'.repeat(length))) {
      assert.equal(await throughEtcd(AuthService.RoleAdd, { name }), 'accepted')
      assert.equal(await throughEtcd(AuthService.UserAdd, { name, ...noPassword }), 'accepted')
      assert.equal(await throughEtcd(AuthService.UserGrantRole, { user: name, role: name }), 'accepted')
    }
    await throughEtcd(AuthService.RoleDelete, { role: 'n'.repeat(1025) })
    await assert.rejects(
      ours.grpc.call(AuthService.RoleAdd, { name: 'o'.repeat(32_769) }),
      /request is too large/,
    )
    await throughEtcd(AuthService.RoleAdd, { name: 'not UTF-8 \udcff' })
    for (const length of [72, 73])
      await throughEtcd(AuthService.UserAdd, { name: `p${length}`, password: 'p'.repeat(length) })
    for (const name of ['p72', 'n'.repeat(1025)])
      for (const hashedPassword of ['not base64', 'YQ', 'YR==', 'YQ\n==', ''])
        await throughEtcd(AuthService.UserChangePassword, { name, hashedPassword })

    const key = Buffer.from('limits')
    await addUser(theirs.grpc, 'odd', 'n'.repeat(1024))
    const perm = { permType: 7 as authpb.PermissionType, key }
    await throughEtcd(AuthService.RoleGrantPermission, { name: 'n'.repeat(1024), perm })
    const before = await stateOf(ours)
    await ours.kill()
    await ours.start()
    assert.deepEqual(await stateOf(ours), before)

    await enableAuth(theirs.grpc)
    await signInAtAll(cluster.members)
    await ours.grpc.call(KVService.Put, { key })
    const root = ours.grpc.token
    ours.grpc.token = await signIn(ours.grpc, 'odd')
    await assert.rejects(ours.grpc.call(KVService.Put, { key }), /permission denied/)
    ours.grpc.token = root
    assert.deepEqual(await stateOf(ours), await stateOf(theirs))
  })
})
