// Lost data directories: a member that lost its own, and a cluster of which only one member is left.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type ClusterMember, ClusterProcess, tier } from '@etcd-ts/testkit'
import { fill, ours, quickFlags, real, skipWithoutReal } from '../common/mixed-programs.ts'

const { Put, Range } = etcdserverpb.KVService

async function startInVain(member: ClusterMember): Promise<string> {
  member.server.spawn()
  const { code } = await member.server.exit()
  assert.equal(code, 1)
  return member.server.linesOfThisRun().join('\n')
}

for (const host of [ours, real]) {
  const skip = host === real ? skipWithoutReal : false
  void describe(`a cluster of ${host.title}`, { skip, ...tier('long', host !== ours) }, () => {
    void test('a member that lost its data cannot come back under its old id', async (t) => {
      const cluster = await ClusterProcess.start(t, { programs: [ours, host, host], flags: quickFlags })
      const [member] = cluster.members
      assert.ok(member !== undefined)
      await fill(t, cluster, 50)
      await member.kill()
      member.wipe()
      const refusal = `member ${member.idHex} has already been bootstrapped`
      assert.ok((await startInVain(member)).includes(refusal))
      member.wipe()
      assert.ok(member.server.cluster !== undefined)
      member.server.cluster = { ...member.server.cluster, state: 'existing' }
      assert.ok((await startInVain(member)).includes(refusal))

      // It can come back as a new member.
      await cluster.remove(member)
      const replacement = await cluster.join({ program: ours })
      await fill(t, cluster, 50)
      await cluster.assertEqualHashes()
      assert.notEqual(replacement.id, member.id)
    })
  })
}

for (const program of [ours, real]) {
  const skip = program === real ? skipWithoutReal : false
  void test(
    `the last member of ${program.title} becomes a new cluster, which grows again`,
    { skip, ...tier('long', program !== ours) },
    async (t) => {
      const cluster = await ClusterProcess.start(t, { program, size: 3, flags: quickFlags })
      const [survivor] = cluster.members
      assert.ok(survivor !== undefined)
      await cluster.call(Put, { key: Buffer.from('kept'), value: Buffer.from('value') })
      await cluster.settled()
      // Stop gracefully, because the commit index is not persisted immediately.
      await survivor.stop()
      await cluster.kill()

      const { flags } = survivor.server
      survivor.server.flags = [...flags, '--force-new-cluster']
      await survivor.start()
      await cluster.leader({ among: [survivor] })
      const clusterId = (await survivor.status()).header?.clusterId
      assert.deepEqual(await names(survivor), [survivor.name])
      const { kvs } = await survivor.grpc.call(Range, { key: Buffer.from('kept') })
      assert.equal(Buffer.from(kvs[0]?.value ?? []).toString(), 'value')

      // Without the flag it stays a cluster of one, and accepts new members.
      survivor.server.flags = flags
      await survivor.server.restart()
      await cluster.leader({ among: [survivor] })
      assert.deepEqual(await names(survivor), [survivor.name])
      assert.equal((await survivor.status()).header?.clusterId, clusterId)
      // The cluster no longer knows the others; the harness forgets them here.
      for (const lost of cluster.members.slice(1)) await cluster.remove(lost)
      await cluster.join()
      await cluster.join()
      await fill(t, cluster, 50)
      await cluster.assertEqualHashes()
    },
  )
}

void test(
  'one of three voters and a learner becomes a new cluster with all data, however short the log is',
  tier('long'),
  async (t) => {
    const flags = ['--enable-v2', '--snapshot-count=2', '--strict-reconfig-check=false']
    const cluster = await ClusterProcess.start(t, { flags })
    await fill(t, cluster, 50)
    await cluster.join({ learner: true })
    for (let i = 0; i < 5; i++) await cluster.call(Put, { key: Buffer.from('more'), value: Buffer.from([i]) })
    const { hash, revision } = await cluster.assertEqualHashes()
    await cluster.kill()

    const [survivor, ...lost] = cluster.members as [ClusterMember, ...ClusterMember[]]
    const { server, name } = survivor
    for (const flag of ['--force-new-cluster', undefined]) {
      if (server.running) await survivor.stop()
      server.flags = flag === undefined ? flags : [...flags, flag]
      await survivor.start()
      assert.deepEqual(await names(survivor), [name])
      for (const url of [`${server.clientUrl}/v2/members`, `${server.peerUrl}/members`]) {
        const answer = (await (await fetch(url)).json()) as { members: unknown[] } | unknown[]
        const members = Array.isArray(answer) ? answer : answer.members
        assert.deepEqual(
          members.map((member) => (member as { name: string }).name),
          [name],
          url,
        )
      }
    }
    for (const member of lost) await cluster.remove(member)
    assert.equal((await cluster.assertEqualHashes(revision)).hash, hash)
    await cluster.join()
    await cluster.join()
    await fill(t, cluster, 50)
    await cluster.assertEqualHashes()
  },
)

async function names(member: ClusterMember): Promise<string[]> {
  const { members } = await member.grpc.call(etcdserverpb.ClusterService.MemberList, {})
  return members.map(({ name }) => name)
}
