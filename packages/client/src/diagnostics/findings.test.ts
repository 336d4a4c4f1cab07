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
