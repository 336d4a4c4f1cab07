import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

void test("npm finds the checkout's scripts although the user has set workspaces=true", (t) => {
  const settings = join(makeTempDir(t), 'npmrc')
  writeFileSync(settings, 'workspaces=true\n')
  // Without a name, it lists the scripts that it would run.
  const { stdout, stderr } = spawnSync('npm', ['run', '--parseable', `--userconfig=${settings}`], {
    cwd: repositoryRoot,
    env: { PATH: process.env['PATH'], HOME: makeTempDir(t) },
    encoding: 'utf8',
  })
  assert.match(stdout, /^start:/m, stderr)
})
