import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'
import { mildTable } from './mild/table.ts'
import { type Results, type Table, faultTable, markdownOf, trialTable } from './tables.ts'

const read = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8')

function assertPublished<Result>(name: string, table: Table<Result>): void {
  const results = JSON.parse(read(`benchmarks/results/${name}.json`)) as Results<Result>
  const [, shown] = read('docs/reference/faults.md').split(new RegExp(`<!-- /?${name} -->`))
  assert.equal(shown?.trim(), markdownOf(table, results))
}

void test("the manual's tables of faults agree with the stored results", () => {
  assertPublished('mild-faults', mildTable)
  assertPublished('faults', faultTable)
  assertPublished('saturation', trialTable)
})
