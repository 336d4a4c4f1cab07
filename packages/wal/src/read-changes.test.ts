import assert from 'node:assert/strict'
import test from 'node:test'
import { raftpb } from '@etcd-ts/api'
import { SimDisk } from '@etcd-ts/testkit'
import { readChanges } from './read-changes.ts'
import { Wal } from './wal.ts'

const DIR = '/data/member/wal'
const { EntryConfChange, EntryNormal } = raftpb.EntryType
const confState = raftpb.ConfState.create({ voters: [1n] })

/** Records are `INDEX/TERM`, after `c` for a change or `s` for a snapshot. Each entry ends its segment. */
async function written(records: string): Promise<SimDisk> {
  const disk = new SimDisk()
  const wal = Wal.create(disk, DIR, { metadata: Uint8Array.of(8, 1, 16, 2), segmentBytes: 1000 })
  for (const record of records.split(' ')) {
    const [index = 0, term = 0] = record.replace(/^[cs]/, '').split('/').map(Number)
    const type = record.startsWith('c') ? EntryConfChange : EntryNormal
    if (record.startsWith('s'))
      wal.append({ term: 9, vote: 0n, commit: index }, [], { index, term, confState })
    else wal.append(undefined, [{ type, index, term, data: new Uint8Array(1000).fill(index) }])
    await wal.sync()
  }
  await wal.close()
  return disk
}

function read(disk: SimDisk, since = 0): number[][] {
  const { starts, changes } = readChanges(disk, DIR, since)
  for (const { index, data } of changes) assert.deepEqual(data, new Uint8Array(1000).fill(index))
  return [starts, changes].map((list) => list.map(({ index }) => index))
}

// prettier-ignore
for (const [name, records, starts, changes] of [
  ['only changes are kept, across own snapshots', 'c1/1 2/2 c3/2 s2/2 4/3 s4/3 c5/3', [0, 2, 4], [1, 3, 5]],
  ['an overwritten change is dropped', '1/1 c2/2 c3/2 2/3 3/3', [0], []],
  ['a snapshot from the leader leaves a gap', '1/1 s1/1 s5/2 c6/2 s6/2', [5, 6], [6]],
  ['so does one that replaces entries of another term', '1/1 2/2 3/2 s3/3 c4/3', [3], [4]],
] satisfies Array<[string, string, number[], number[]]>)
  void test(name, async () => assert.deepEqual(read(await written(records)), [starts, changes]))

void test('the changes are read from after a purged, corrupt or unneeded segment', async () => {
  const records = 'c1/1 2/2 3/2 s1/1 s3/2 c4/2'
  const [purged, corrupt] = [await written(records), await written(records)]
  const first = `${DIR}/${purged.list(DIR).toSorted()[0]}`
  assert.deepEqual(read(purged, 3), [[3], [4]])
  const second = `${DIR}/${corrupt.list(DIR).toSorted()[1]}`
  corrupt.damage(second, 500, (byte) => byte ^ 1)
  purged.unlink(first)
  assert.deepEqual(
    [read(purged), read(corrupt)],
    [
      [[1, 3], [4]],
      [[3], [4]],
    ],
  )
})
