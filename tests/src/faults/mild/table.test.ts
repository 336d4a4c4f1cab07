import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cellOf } from './table.ts'

for (const { name, etcd, ours, cell } of [
  { name: 'a count that is zero in all runs is shown once', etcd: [0, 0], ours: [0, 0], cell: '0' },
  { name: 'ranges that overlap are not bold', etcd: [2, 0], ours: [2, 10], cell: '0–2 / 2–10' },
  { name: "a range above etcd's is bold", etcd: [1, 1], ours: [3, 2], cell: '1 / **2–3**' },
  { name: "a range below etcd's is not bold", etcd: [4, 5], ours: [0, 0], cell: '4–5 / 0' },
])
  test(name, () => assert.equal(cellOf(etcd, ours), cell))
