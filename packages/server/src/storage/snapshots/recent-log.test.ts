import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EntryType, RaftLog, emptyConfState } from '@etcd-ts/raft'
import { RecentLog } from './recent-log.ts'

const MIB = 1024 * 1024

for (const {
  name,
  entryBytes,
  voters = 3,
  isLeader = true,
  follower = 'current',
  isTransferring = false,
  kept,
} of [
  { name: '4 MiB of small entries', entryBytes: 224, kept: 16 * 1024 },
  { name: '16 MiB for a follower that is down', entryBytes: 992, follower: 'down', kept: 16 * 1024 },
  { name: '1 MiB at a member that is alone', entryBytes: 992, voters: 1, kept: 1024 },
  { name: '4 MiB if all followers have the entries', entryBytes: MIB, kept: 4 },
  { name: '--snapshot-catchup-entries at a follower', entryBytes: 10_000, isLeader: false, kept: 5000 },
  { name: 'as many for a follower that is down', entryBytes: 10_000, follower: 'down', kept: 5000 },
  { name: 'about 80 MiB of large entries', entryBytes: MIB, isLeader: false, kept: 79 },
  { name: '256 MiB for a follower that is behind', entryBytes: MIB, follower: 'behind', kept: 256 },
  { name: '1 GiB while a follower receives the state', entryBytes: MIB, isTransferring: true, kept: 1024 },
]) {
  void test(`the log in memory keeps ${name}`, () => {
    const log = new RaftLog()
    const matches = new Map([[2n, follower === 'current' ? Infinity : 0]])
    if (!isLeader) matches.clear()
    const ids = Array.from({ length: voters }, (_, i) => BigInt(i + 1))
    const recent = new RecentLog({
      raft: { log, matchIndexes: () => matches },
      transport: { activeSinceMs: () => (follower === 'down' ? undefined : 0) },
      applier: { confState: { ...emptyConfState(), voters: ids } },
      config: { snapshotCatchupEntries: 5000 },
    })
    const data = new Uint8Array(entryBytes)
    // Until its first truncation, the log keeps `--snapshot-catchup-entries` for a new member.
    const wholeMax = Math.max(kept, Math.min(5000, (80 * MIB) / entryBytes))
    for (let index = 1; index <= 3 * wholeMax; index++) {
      const entry = { type: EntryType.EntryNormal, term: 1, index, data }
      log.append([entry])
      log.commit(index)
      log.markApplied(index)
      recent.applied(entry, isTransferring)
      const length = index - log.firstIndex + 1
      const expected = index <= wholeMax + (3 * MIB) / entryBytes ? wholeMax : kept
      assert.ok(
        (index >= wholeMax - 1 || length === index) &&
          length >= Math.min(index, kept) &&
          length <= expected + (2 * MIB) / entryBytes,
        `${length} entries`,
      )
    }
  })
}
