// Each rule of `compat/rules.ts` has a test that fails if the rule always holds, and if it never does.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { longCase, repositoryRoot } from '@etcd-ts/testkit'

const server = join(repositoryRoot, 'packages', 'server', 'dist')
const table = pathToFileURL(join(server, 'compat', 'rules.js')).href

/** By rule; relative to the server package. */
const testFiles: Readonly<Record<string, string>> = {
  countsNestedPuts: 'compat/rules',
  checksWholeTxn: 'apply/applier-auth',
  letsStaleRootRevoke: 'apply/applier-auth',
  checksPermissionRanges: 'compat/rules',
  hasHashedPasswords: 'compat/rules',
  issuesTokensAtPreviousIndex: 'compat/rules',
  hasClusterEntries: 'membership/downgrade',
  persistsLeaseCheckpoints: 'lease/open-lessor',
  recordsStorageVersion: 'compat/rules',
  alignsV2Index: 'compat/rules',
  checksTopLevelRanges: 'apply/applier',
}

void test('every rule names its test', async () => {
  const { releaseRules } = (await import(table)) as { releaseRules: object }
  assert.deepEqual(Object.keys(testFiles), Object.keys(releaseRules))
})

for (const [name, file] of Object.entries(testFiles))
  for (const [when, since] of Object.entries({ always: 0, never: 99 }))
    void test(`${file} fails if ${name} ${when} holds`, longCase(), () => {
      const change = `import { releaseRules } from '${table}'; releaseRules.${name}.since = ${since}`
      const args = [`--import=data:text/javascript,${encodeURIComponent(change)}`, '--test-reporter=tap']
      const { NODE_TEST_CONTEXT: _, ...env } = process.env
      const { stdout } = spawnSync(process.execPath, [...args, join(server, `${file}.test.js`)], { env })
      assert.match(stdout.toString(), /^# fail [1-9]/m)
    })
