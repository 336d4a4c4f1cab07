import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { type DataPaths, SKIPPED_REVISIONS } from '@etcd-ts/data-dir'
import { systemDisk } from '@etcd-ts/platform'
import { makeTempDir } from '@etcd-ts/testkit'
import { FROM_MEMBERS, type ServerConfig } from '../../common/config/index.ts'
import type { Running } from '../../storage/bootstrap/survey.ts'
import { checkSuccessor } from './successor.ts'
import { replacementOf } from './volume.ts'

void test('a member that gave up its cluster beside 0.1.0 joins a restored one that has no record of it', (t) => {
  const member = makeTempDir(t)
  mkdirSync(join(member, 'given-up'))
  const record = { mayBeUnrecorded: true, clusterId: '7', source: FROM_MEMBERS }
  writeFileSync(join(member, 'given-up', 'replaced'), JSON.stringify(record))
  const stored = replacementOf({ member } as DataPaths, systemDisk)!
  const check = (replacement: typeof stored, revision: number): void => {
    const running: Partial<Running> = { clusterId: 8n, replacedIds: [], revision }
    checkSuccessor({} as ServerConfig, replacement, [running as Running], false)
  }
  check(stored, SKIPPED_REVISIONS)
  assert.throws(() => check(stored, 5), /is not a restore of/)
  assert.throws(() => check({ ...stored, mayBeUnrecorded: false }, SKIPPED_REVISIONS), /is not a restore of/)
})
