// Monitoring agents and package managers load themselves into every Node process through NODE_OPTIONS.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { ServerProcess, makeTempDir, standalonePrograms } from '@etcd-ts/testkit'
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
