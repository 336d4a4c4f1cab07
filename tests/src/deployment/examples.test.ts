import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import {
  ManualScope,
  OutputLog,
  ServerProcess,
  findProgram,
  freeAfter,
  repositoryRoot,
  skipWithout,
} from '@etcd-ts/testkit'

// The programs in JavaScript are run by guide.test.ts.

const run = promisify(execFile)
const examples = fileURLToPath(new URL('../../../examples/', import.meta.url))

void describe('examples', () => {
  const scope = new ManualScope()
  let environment: NodeJS.ProcessEnv

  after(() => scope.end())
  before(async () => {
    const server = await ServerProcess.start(scope)
    environment = { ...process.env, ENDPOINT: `127.0.0.1:${server.clientPort}` }
  })

  void test('json-gateway.sh', { skip: skipWithout(findProgram('curl'), 'curl') ?? false }, async () => {
    const { stdout } = await run('sh', ['json-gateway.sh'], { cwd: examples, env: environment })
    assert.match(stdout, /"value":"aGVsbG8="/)
    assert.match(stdout, /"deleted":"1"/)
    assert.match(stdout, /"health":"true"/)
  })

  void test('json-streams.sh', { skip: skipWithout(findProgram('curl'), 'curl') ?? false }, async () => {
    const { stdout } = await run('sh', ['json-streams.sh'], { cwd: examples, env: environment })
    assert.match(stdout, /^\{"result":\{.*"TTL":"60"\}\}$/m)
    assert.match(stdout, /^\{"result":\{.*"created":true\}\}\n\{"result":\{.*"events":\[/m)
    assert.match(stdout, /^holds jobs\/[0-9a-f]+$/m)
  })
  void test('the program in the README', async () => {
    const readme = readFileSync(join(repositoryRoot, 'README.md'), 'utf8')
    const program = /^```ts\n([\s\S]*?)^```$/m
      .exec(readme)![1]!
      .replace('localhost:2379', environment['ENDPOINT']!)
    const child = spawn(process.execPath, ['--input-type=module'], { cwd: repositoryRoot })
    freeAfter(scope, () => void child.kill())
    child.stdin.end(program)
    const output = new OutputLog()
    output.follow(child.stdout)
    await output.waitFor(/^blue$/)
    await output.waitFor(/^\/config\/color green$/)
  })
})
