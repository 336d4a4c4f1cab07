import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { systemDisk } from '@etcd-ts/platform'
import { type Scope, makeTempDir } from '@etcd-ts/testkit'
import { type ChangeRecord, ChangeWriter, clusterOf, recordsOf } from './change-file.ts'

const row = (text: string) =>
  ({ bucket: 'key', key: Buffer.from(text), value: Buffer.alloc(50, text) }) as const
const first: ChangeRecord = { timeMs: 1000, revision: 7, rows: [row('a'), row('b')] }
const second: ChangeRecord = { timeMs: 2000, revision: 8, rows: [row('c')] }
const idle = (timeMs: number): ChangeRecord => ({ timeMs, revision: 8, rows: [] })

function written(t: Scope, records: readonly ChangeRecord[]): string {
  const path = join(makeTempDir(t, 'changes'), 'file')
  const writer = new ChangeWriter(systemDisk.open(path, 'replace'), 5n)
  for (const record of records) writer.write(record)
  writer.close()
  return path
}

/** The times of the records, which tell them apart. */
function timesIn(path: string): number[] {
  const file = systemDisk.open(path, 'read')
  try {
    return [...recordsOf(file)].map(({ timeMs }) => timeMs)
  } finally {
    file.close()
  }
}

void test('records come back as they were written', (t) => {
  const file = systemDisk.open(written(t, [first, second]), 'read')
  assert.equal(clusterOf(file), 5n)
  assert.deepEqual([...recordsOf(file)], [first, second])
  file.close()
})

void test('a record without rows is replaced by the next one', (t) => {
  assert.deepEqual(
    timesIn(written(t, [first, idle(1500), idle(1600), second, idle(2500)])),
    [1000, 2000, 2500],
  )
})

void test('a file that is cut off anywhere has the records before', (t) => {
  const path = written(t, [first, second])
  const whole = systemDisk.readFile(path)
  const secondAt = systemDisk.readFile(written(t, [first])).length
  for (let length = 0; length <= whole.length; length++) {
    systemDisk.writeFile(path, whole.subarray(0, length))
    const expected = length === whole.length ? [1000, 2000] : length >= secondAt ? [1000] : []
    assert.deepEqual(timesIn(path), expected, `${length} bytes`)
  }
})

void test('a file with a flipped bit has the records before', (t) => {
  const path = written(t, [first, second])
  const bytes = systemDisk.readFile(path)
  bytes[bytes.length - 10]! ^= 1
  systemDisk.writeFile(path, bytes)
  assert.deepEqual(timesIn(path), [1000])
})
