import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdts } from '@etcd-ts/api'
import type { Finding, MemberFacts } from '@etcd-ts/client/web'
import type { MemberView } from '../member-views.ts'
import { planOf, type Step, toneOf } from './plan.ts'

/** All sizes are percentages of the quota. */
function member(facts?: Partial<MemberFacts>): MemberView {
  return { name: 'm', peerUrls: [], facts: facts && { quotaBytes: 100, ...facts } } as unknown as MemberView
}

function ours(liveBytes: number, historyBytes: number, compactRevision = 0): MemberView {
  const inUseBytes = liveBytes + historyBytes
  const report = etcdts.ReportResponse.create({
    header: { revision: 9 },
    inUseBytes,
    historyBytes,
    compactRevision,
  })
  return member({ report, inUseBytes, countedBytes: inUseBytes })
}

function etcd(inUseBytes: number, freeBytes: number): MemberView {
  return member({ inUseBytes, countedBytes: inUseBytes + freeBytes })
}

const alarm = [{ kind: 'noSpace', clearsItself: false } as Finding]

for (const [name, members, findings, next] of [
  ['a store with room needs nothing', [ours(10, 60)], [], undefined],
  ['no step works without a leader', [ours(10, 0)], [{ kind: 'noLeader' } as Finding, ...alarm], undefined],
  ['live keys have to be deleted', [ours(99, 1)], alarm, 'delete'],
  ['history has to be compacted', [ours(50, 50)], alarm, 'compact'],
  ['a revision is not compacted twice', [ours(50, 50, 9)], alarm, 'delete'],
  ['the compaction comes before the defragmentation', [ours(10, 70), etcd(85, 15)], alarm, 'compact'],
  ['one member of etcd keeps the store full', [ours(10, 0), etcd(12, 88)], alarm, 'defragment'],
  ['live keys fill etcd sooner', [ours(70, 0), etcd(99, 1)], alarm, 'delete'],
  ['the alarm can be cleared with 5 % free', [ours(94, 1)], alarm, 'disarm'],
  ['without an alarm, a crowded store needs deletions', [ours(85, 0)], [], 'delete'],
] satisfies [string, MemberView[], Finding[], Step | undefined][]) {
  test(name, () => assert.equal(planOf(members, findings).next, next))
}

test('a member without a size or a quota may be full', () => {
  const unknown = [member(), member({ quotaBytes: undefined, countedBytes: 1 })]
  assert.deepEqual(planOf([ours(1, 1), ...unknown], []).unknown, unknown)
})

test('the color changes at 80 % and 90 %', () => {
  const tones = [79, 80, 89, 90].map((bytes) => toneOf(ours(bytes, 0).facts!))
  assert.deepEqual(tones, ['good', 'warn', 'warn', 'bad'])
})
