// Members and snapshots of all releases of etcd since 3.3 are brought in. tests/releases/record has recorded them.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { suite, test } from 'node:test'
import { ServerProcess, findProgram, makeTempDir, ourUtlCommand, skipWithout, tier } from '@etcd-ts/testkit'
import { runTool, runWell } from '../ctl/run-tool.ts'
import { factsOf, v2KeysOf } from './facts.ts'
import { unpack } from './unpack.ts'

const utl = ourUtlCommand()

const skip = skipWithout(findProgram('tar'), 'tar') ?? false

void suite('releases of etcd', { skip, concurrency: 2 }, () => {
  for (const release of ['3.3', '3.4', '3.5', '3.6', '3.7']) {
    const options = tier('long', release === '3.5' || release === '3.6')

    void test(`a stopped member of ${release} goes on`, options, async (t) => {
      const { facts, dataDir } = unpack(t, release)
      const { v2, ...expected } = facts
      // The data has authentication enabled, which closes the v2 API by default.
      const server = await ServerProcess.start(t, { dataDir, flags: ['--enable-v2'] })
      assert.deepEqual(await factsOf(t, server), expected)
      if (v2 !== undefined) assert.deepEqual(await v2KeysOf(server), v2)
      await server.restart()
      assert.deepEqual(await factsOf(t, server), expected)
    })

    void test(`a snapshot of ${release} is restored`, options, async (t) => {
      const { facts, snapshot } = unpack(t, release)
      const { v2: _, ...expected } = facts
      const server = await ServerProcess.create(t, { dataDir: join(makeTempDir(t), 'data') })
      const own = ['--name=m1', `--initial-advertise-peer-urls=${server.peerUrl}`]
      const cluster = `--initial-cluster=m1=${server.peerUrl}`
      await runWell(
        utl,
        'snapshot',
        'restore',
        '--bump-revision=0',
        snapshot,
        `--data-dir=${server.dataDir}`,
        ...own,
        cluster,
      )
      await server.start()
      assert.deepEqual(await factsOf(t, server), { ...expected, alarms: [] })
      assert.ok(!existsSync(join(server.dataDir, 'member', 'snap', 'db.etcd')), 'the copy of the snapshot')
    })

    void test(`etcdutl works on files of ${release}`, options, async (t) => {
      const { facts, dataDir, snapshot } = unpack(t, release)
      const { hash, revision, compactRevision, v2 } = facts
      const expected = { hash, hashRevision: revision, compactRevision }
      const database = join(dataDir, 'member', 'snap', 'db')
      const hashOf = async (path: string): Promise<unknown> =>
        JSON.parse(await runWell(utl, 'hashkv', path, '-w', 'json'))
      assert.deepEqual(await hashOf(snapshot), expected)
      assert.deepEqual(await hashOf(database), expected)
      const status = await runWell(utl, 'snapshot', 'status', snapshot, '-w', 'fields')
      assert.match(status, new RegExp(`^"Revision" : ${revision}$`, 'm'))
      // Newer releases record a version.
      assert.equal(/^"Version" : (.*)$/m.exec(status)?.[1], v2 === undefined ? `${release}.0` : undefined)
      const found = await runTool(utl, 'check', 'v2store', `--data-dir=${dataDir}`)
      assert.equal(found.code, v2 === undefined ? 0 : 1, found.stderr)
      for (const version of ['3.6', '3.5']) {
        const force = v2 !== undefined && version === '3.6' ? ['--force'] : []
        await runWell(utl, 'migrate', `--data-dir=${dataDir}`, `--target-version=${version}`, ...force)
        assert.deepEqual(await hashOf(database), expected)
      }
    })
  }
})
