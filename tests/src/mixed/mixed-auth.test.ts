// Authentication in mixed clusters: etcd-ts and etcd members must make the same decisions.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type GrpcClient,
  GrpcError,
  type UnaryMethod,
  findEtcd,
  toBytes,
  skipWithout,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn, signInAtAll } from '../auth/users.ts'
import { openFlags, ours, real, skipWithoutReal } from '../common/mixed-programs.ts'

const { AuthService, KVService } = etcdserverpb

const built = findEtcd('3.5')?.server
/** Enables authentication. alice has the role `team` and its permissions; bob does not. */
async function protect(grpc: GrpcClient): Promise<void> {
  await addRole(grpc, 'team', [
    ['READWRITE', 'team/', 'team0'],
    ['READ', 'shared'],
  ])
  await addUser(grpc, 'alice', 'team')
  await addUser(grpc, 'bob')
  await enableAuth(grpc)
}

for (const { title, theirs, skip } of [
  { title: 'real etcd', theirs: real, skip: skipWithoutReal },
  {
    title: 'etcd 3.5',
    theirs: built ?? real,
    skip: skipWithout(built, 'etcd 3.5') ?? false,
  },
])
  void test(
    `a cluster of ${title} with users is taken over, one member after the other`,
    { skip },
    async (t) => {
      // Only members of 3.4 need a cluster that stays with it.
      const flags = (program: typeof ours): string[] => [
        ...(theirs === real ? openFlags(program) : ['--strict-reconfig-check=false']),
        QUICK_PASSWORDS,
      ]
      const cluster = await ClusterProcess.start(t, { program: theirs, flags })
      const { members } = cluster
      const [first] = members as [ClusterMember]
      await protect(first.grpc)
      await signInAtAll(members)
      await assertAlike(cluster)

      for (const [i, member] of members.entries()) {
        await member.stop()
        member.server.program = ours
        member.server.flags = flags(ours)
        await member.start()
        await signInAtAll(members)
        await assertAlike(cluster)
        // Users and permissions that one implementation creates are valid on the other.
        const name = `user ${i}`
        await addUser(member.grpc, name, 'team')
        await assertAlike(cluster, name)
        await member.grpc.call(AuthService.UserRevokeRole, { name, role: 'team' })
        await member.grpc.call(AuthService.UserChangePassword, { name, password: 'new' })
        for (const other of members) await assert.rejects(signIn(other.grpc, name), GrpcError)
        await signIn(member.grpc, name, 'new')
      }
      await cluster.assertEqualHashes()
    },
  )

void test(
  'a member of real etcd gets users and roles from a snapshot of ours',
  { skip: skipWithoutReal },
  async (t) => {
    const flags = (program: typeof ours): string[] =>
      program === ours
        ? [...openFlags(ours), QUICK_PASSWORDS, '--snapshot-count=50', '--snapshot-catchup-entries=5']
        : [...openFlags(real), QUICK_PASSWORDS]
    const cluster = await ClusterProcess.start(t, { size: 1, program: ours, flags })
    const [first] = cluster.members as [ClusterMember]
    await protect(first.grpc)
    for (let i = 0; i < 120; i++) await first.grpc.call(KVService.Put, { key: toBytes(`key ${i}`) })
    const guest = await cluster.join({ program: real })
    await first.server.log.waitFor(/sent database snapshot/)
    await signInAtAll(cluster.members)
    await assertAlike(cluster)
    await addUser(guest.grpc, 'carol', 'team')
    await assertAlike(cluster, 'carol')
  },
)

/** Asserts that all members respond identically, both to a user with the role `team` and to others. */
async function assertAlike(cluster: ClusterProcess, user = 'alice'): Promise<void> {
  await cluster.settled()
  const [issuer] = cluster.members as [ClusterMember]
  // A token of one member is good at all of them.
  const token = await signIn(issuer.grpc, user)
  for (const { name, grpc } of cluster.members) {
    const answers = [
      await outcome(grpc, KVService.Put, { key: toBytes('team/a'), value: toBytes(name) }, token),
      await outcome(grpc, KVService.Put, { key: toBytes('shared') }, token),
      await outcome(grpc, KVService.Range, { key: toBytes('shared') }, token),
      await outcome(grpc, KVService.Range, { key: toBytes('team/'), rangeEnd: toBytes('team0') }, token),
      await outcome(grpc, KVService.Range, { key: toBytes('team/'), rangeEnd: toBytes('team1') }, token),
      await outcome(grpc, KVService.DeleteRange, { key: toBytes('a'), rangeEnd: toBytes('z') }, token),
      await outcome(grpc, KVService.Put, { key: toBytes('team/a') }, await signIn(grpc, 'bob')),
      await outcome(grpc, KVService.Put, { key: toBytes('team/a') }, 'abcdefghijklmnop.1'),
      await outcome(grpc, AuthService.RoleAdd, { name: 'mine' }, token),
    ]
    assert.deepEqual(
      answers,
      [
        'done',
        'etcdserver: permission denied',
        'done',
        'done',
        'etcdserver: permission denied',
        'etcdserver: permission denied',
        'etcdserver: permission denied',
        'etcdserver: invalid auth token',
        'etcdserver: permission denied',
      ],
      name,
    )
  }
  await cluster.assertEqualHashes()
}

async function outcome<Request, RequestInit, Response, ResponseInit>(
  grpc: GrpcClient,
  method: UnaryMethod<Request, RequestInit, Response, ResponseInit>,
  request: RequestInit,
  token: string,
): Promise<string> {
  try {
    await grpc.call(method, request, { metadata: { token } })
    return 'done'
  } catch (error) {
    if (error instanceof GrpcError) return error.text
    throw error
  }
}
