// The offline tools, run as root on the data directory of a service.
import assert from 'node:assert/strict'
import { chmodSync, chownSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ServerProcess, makeTempDir, ourCtlCommand, ourUtlCommand, skipWithout } from '@etcd-ts/testkit'
import { runWell } from './run-tool.ts'

const OWNER = [1234, 5678] as const
const skip = skipWithout(process.getuid?.() === 0, 'root') ?? false

function pathsIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name))
}

async function assertOwnedAfter(words: string[], directory: string, fileMode?: number): Promise<void> {
  await runWell(ourUtlCommand(), ...words)
  for (const path of pathsIn(directory)) {
    const found = statSync(path)
    assert.deepEqual([found.uid, found.gid], OWNER, `${words[0]}: ${path}`)
    if (found.isFile() && fileMode) assert.equal(found.mode & 0o777, fileMode, `${words[0]}: ${path}`)
  }
}

void test('what root writes in a data directory belongs to its owner', { skip }, async (t) => {
  const dataDir = makeTempDir(t)
  const snapshot = join(makeTempDir(t), 'snapshot')
  const server = await ServerProcess.start(t, { dataDir })
  await runWell(ourCtlCommand(), `--endpoints=${server.endpoint}`, 'snapshot', 'save', snapshot)
  await server.stop()
  for (const path of pathsIn(dataDir)) {
    chownSync(path, ...OWNER)
    if (statSync(path).isFile()) chmodSync(path, 0o640)
  }
  for (const words of [
    ['snapshot', 'restore', snapshot, '--data-dir'],
    ['recover', dataDir, '--yes', '--data-dir'],
    ['backup', '--data-dir', dataDir, '--backup-dir'],
  ]) {
    const target = makeTempDir(t)
    chownSync(target, ...OWNER)
    await assertOwnedAfter([...words, target], target)
  }
  // The migration adds a `.snap` file, and leaves a bbolt file for the second defragmentation.
  for (const words of [['defrag'], ['migrate', '--target-version=3.4'], ['defrag']])
    await assertOwnedAfter([...words, '--data-dir', dataDir], dataDir, 0o640)
  assert.ok(pathsIn(dataDir).some((path) => path.endsWith('.snap')))
})
