// Random requests through every member of a cluster of ours and etcd 3.7, compared with a model of the store.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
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
  count,
  eventually,
  freeAfter,
  ourServer,
  seeds,
  show,
  underSeed,
  withoutOpenChoices,
} from '@etcd-ts/testkit'
import { fitForRealEtcd, flatten } from '../common/differences.ts'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'

const { AlarmAction, AlarmType, AuthService, LeaseService, MaintenanceService } = etcdserverpb

const callsPerPhase = count({ ci: 120, local: 120 })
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
      flags: (program) => (program === oracle ? [] : ['--cluster-version-max=3.7']),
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

  for (const seed of seeds({ ci: 2, local: 2 })) {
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
})
