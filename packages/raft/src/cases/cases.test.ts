import assert from 'node:assert/strict'
import { relative } from 'node:path'
import { test } from 'node:test'
import { caseFolder, reasonToSkip } from './folder.ts'
import { caseFilesIn, runCaseFile } from './run-cases.ts'

if (reasonToSkip !== false) void test('data-driven cases', { skip: reasonToSkip }, () => {})
else {
  const paths = caseFilesIn(caseFolder)
  void test('there are data-driven cases', () => assert.ok(paths.length > 0))
  for (const path of paths) {
    void test(relative(caseFolder, path), () => {
      assert.equal(runCaseFile(path).failures.join('\n'), '')
    })
  }
}
