// Monitoring agents and package managers load themselves into every Node process through NODE_OPTIONS.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import {
  ServerProcess,
  cleanEnvironment,
  makeTempDir,
  repositoryRoot,
  standalonePrograms,
} from '@etcd-ts/testkit'
import { exercise, tls } from './exercise.ts'

void test('preloads run in the main thread of a member, and in no other thread', async (t) => {
  const folder = makeTempDir(t)
  const journal = join(folder, 'journal')
  const preload = (name: string): string => {
    const path = join(folder, `my ${name}.cjs`)
    const line = `'${name} ' + process.pid + ' ' + require('node:worker_threads').threadId + '\\n'`
    writeFileSync(path, `require('node:fs').appendFileSync(${JSON.stringify(journal)}, ${line})`)
    return path
  }
  const options = [
    `--require ${JSON.stringify(preload('required'))}`,
    `--import=${pathToFileURL(preload('imported')).href}`,
    // A worker that is given this option explicitly does not start.
    '--use-openssl-ca',
  ]
  const env = { NODE_OPTIONS: options.join(' ') }
  const server = await ServerProcess.start(t, { tls, env })
  await exercise(t, server)
  // Node ignores `--import` in a standalone executable.
  const imported = standalonePrograms === undefined ? `imported ${server.pid} 0\n` : ''
  assert.equal(readFileSync(journal, 'utf8'), `required ${server.pid} 0\n${imported}`)
})

void test('with NODE_DEBUG, an embedded member defragments, and its host exits afterwards', async (t) => {
  const host = `
    require(process.argv[1]).startMember({ dataDir: process.argv[2] }).then(async (member) => {
      const client = member.client()
      await client.put('key', 'v'.repeat(1_200_000))
      const response = await fetch(member.endpoints[0] + '/v3/maintenance/defragment', { method: 'POST', body: '{}' })
      console.log(response.status, (await response.text()).length > 0)
      await member.close()
    })`
  const embedded = join(repositoryRoot, 'bin', 'embedded.js')
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', host, embedded, makeTempDir(t)], {
    env: { ...cleanEnvironment(), NODE_DEBUG: 'module,esm' },
    maxBuffer: Infinity,
    timeout: 120_000,
    killSignal: 'SIGKILL',
  })
  assert.equal(stdout, '200 true\n')
})
