// Snapshots through pipes, FIFOs and gzip.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { bytesOf, shellWord } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import {
  ClientLink,
  ServerProcess,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
  tier,
} from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { runTool, runWell } from './run-tool.ts'

const ctl = ourCtlCommand().map(shellWord).join(' ')
const utl = `${ourUtlCommand().map(shellWord).join(' ')} snapshot`

for (const [program, skip] of [
  [ours, false],
  [real, skipWithoutReal],
] as const) {
  void test(
    `snapshots of ${program.title} as streams`,
    { skip, ...tier('long', program !== ours) },
    async (t) => {
      const server = await ServerProcess.start(t, { program })
      const client = await Client.connect({ endpoints: [server.endpoint] })
      freeAfter(t, () => client.close())
      const value = randomBytes(500_000).toString('hex')
      await client.kv.put({ key: bytesOf('k'), value: bytesOf(value) })
      const directory = makeTempDir(t)
      const bash = [
        'bash',
        '--norc',
        '-c',
        'set -eo pipefail; cd "$0"; export TMPDIR=$0; eval "$1"',
        directory,
      ]
      const save = `${ctl} --endpoints=${server.endpoint} snapshot save`

      await t.test('a pipeline restores into the default directory', async () => {
        await runWell(bash, `${save} --stdout | tee db | gzip | tee db.gz | ${utl} restore --stdin`)
        const dataDir = join(directory, 'default.etcd')
        assert.deepEqual(readdirSync(join(dataDir, 'member')), ['snap', 'wal'])
        const { endpoint } = await ServerProcess.start(t, { program, dataDir })
        assert.ok((await runWell(ourCtlCommand(), `--endpoints=${endpoint}`, 'get', 'k')) === `k\n${value}\n`)
      })
      if (program !== ours) return

      await t.test('every kind of input has the same status', async () => {
        const status = await runWell(bash, `${utl} status db`)
        for (const script of [
          `${utl} status db.gz`,
          `mkfifo fifo; ${save} fifo & ${utl} status fifo; wait $!; test -p fifo`,
          `${save} - >&2; ${utl} status -`,
          `head -c $(($(wc -c < db) - 32)) db | tee bare | ${utl} status --stdin --skip-hash-check`,
        ])
          assert.equal(await runWell(bash, script), status, script)
      })

      await t.test('status and restore reject the same input, and leave nothing behind', async () => {
        const bytes = readFileSync(join(directory, 'db'))
        bytes[bytes.indexOf(value.slice(0, 20))]! ^= 1
        writeFileSync(join(directory, 'changed'), bytes)
        writeFileSync(join(directory, 'db.zst'), Buffer.from('28b52ffd240001000099e9d851', 'hex'))
        const files = readdirSync(directory)
        for (const [input, error] of [
          ['changed', /expected sha256/],
          ['--stdin < changed', /expected sha256/],
          ['bare', /missing hash/],
          ['<(head -c 9000 db.gz)', /cannot decompress/],
          ['db.zst', /unpack it first .* written by zstd/],
          ['<(yes)', /not a snapshot/],
          ['--stdin < /dev/null', /is empty/],
        ] as const) {
          for (const command of ['status', 'restore --data-dir=new']) {
            const { code, stderr } = await runTool(bash, `${utl} ${command} ${input}`)
            assert.match(stderr, error)
            assert.equal(code, 1)
            assert.deepEqual(readdirSync(directory), files)
          }
        }
      })

      await t.test('a save fails if its reader or its connection does', async () => {
        assert.equal((await runTool(bash, `${save} --stdout | head -c 1`)).code, 5)
        for (const output of ['fifo', '--stdout > fifo']) {
          const { code, stderr } = await runTool(
            bash,
            `exec 3<> fifo; ${save} --command-timeout=1s ${output}`,
          )
          assert.match(stderr, /deadline exceeded/, 'the reader never reads')
          assert.equal(code, 5)
        }
        const link = await ClientLink.start(t, server.clientPort)
        link.cutNextAfter('answers', 500_000)
        assert.equal(
          (await runTool(bash, `${ctl} --endpoints=${link.endpoint} snapshot save --stdout > cut`)).code,
          5,
        )
      })

      await t.test(
        "status verifies a copy of a member's database, and says what a restore needs",
        async () => {
          await server.stop()
          const bytes = readFileSync(join(server.dataDir, 'member', 'snap', 'db'))
          writeFileSync(join(directory, 'copy'), bytes)
          for (const input of ['copy', '--stdin < copy']) {
            assert.match(await runWell(bash, `${utl} status ${input} 2> log`), /^\w+, 2, /)
            assert.match(readFileSync(join(directory, 'log'), 'utf8'), /a restore needs --skip-hash-check/)
          }
          writeFileSync(join(directory, 'half'), bytes.subarray(0, 512 * 1024))
          bytes[bytes.indexOf(value.slice(0, 20))]! ^= 1
          writeFileSync(join(directory, 'copy'), bytes)
          for (const input of ['copy', 'half']) {
            const { code, stderr } = await runTool(bash, `${utl} status ${input}`)
            assert.match(stderr, /integrity check failed/)
            assert.equal(code, 1)
          }
        },
      )
    },
  )
}
