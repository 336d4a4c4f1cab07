import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb, etcdts } from '@etcd-ts/api'
import { findingsOf } from './findings.ts'
import { factsOfReport, factsOfStatus } from './member-facts.ts'

void test('cold reads are found only on the members that report them', () => {
  const { ReportResponse } = etcdts
  const { StatusResponse } = etcdserverpb
  const state = (memberId: bigint) => ({ header: { memberId }, leader: 1n })
  const reported = (report: etcdts.ReportResponseInit) =>
    factsOfReport(ReportResponse.decode(ReportResponse.encode(report)), { sentMs: 0, receivedMs: 0 })
  const members = Object.entries({
    cold: reported({ ...state(1n), hasColdReads: true }),
    warm: reported(state(2n)),
    etcd: factsOfStatus(StatusResponse.decode(StatusResponse.encode(state(3n)))),
  }).map(([name, facts]) => {
    const listed = { id: facts.id, name, peerUrls: [], clientUrls: [], isLearner: false }
    return { ...listed, endpoint: '', facts, earlier: undefined }
  })
  assert.deepEqual(findingsOf({ members, isListed: true, clientCertificates: [], nowMs: 0 }), [
    { kind: 'coldReads', severity: 'warning', members: [members[0]], remedies: [] },
  ])
})

void test('the commands for leaked leases suit the alarm and the leader', () => {
  const { ReportResponse } = etcdts
  const commandsOf = (report: etcdts.ReportResponseInit): string[] => {
    const leak = { header: { memberId: 1n }, leader: 1n, leases: 20_000, leasesWithoutKeys: 20_000 }
    const decoded = ReportResponse.decode(ReportResponse.encode({ ...leak, ...report }))
    const facts = factsOfReport(decoded, { sentMs: 0, receivedMs: 0 })
    const listed = { id: facts.id, name: 'm1', peerUrls: [], clientUrls: [], isLearner: false }
    const members = [{ ...listed, endpoint: '', facts, earlier: undefined }]
    const findings = findingsOf({ members, isListed: true, clientCertificates: [], nowMs: 0 })
    return findings.find(({ kind }) => kind === 'leakedLeases')!.remedies.map(({ args }) => args.join(' '))
  }
  assert.deepEqual(commandsOf({ canRevokeEmpty: true }), ['lease prune', 'lease prune --apply'])
  assert.deepEqual(commandsOf({}), ['lease prune', 'lease prune --apply --force'])
  const alarms = [{ memberId: 1n, type: etcdserverpb.AlarmType.NOSPACE }]
  assert.deepEqual(commandsOf({ canRevokeEmpty: true, alarms }), [
    'lease prune --idle=30s',
    'lease prune --idle=30s --apply',
  ])
})
