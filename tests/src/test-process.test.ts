// The runner of `npm test` counts whatever goes wrong in a process as a failure, and goes on.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, type Socket, createServer } from 'node:net'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { freeAfter, makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

interface Result {
  readonly name: string
  readonly suites?: readonly string[]
  readonly outcome?: { readonly kind: string }
}

const script = pathToFileURL(join(repositoryRoot, 'scripts', 'testing', 'test-process.mjs'))
const { runTestProcess } = (await import(script.href)) as {
  runTestProcess: (module: string, limitMs: number) => Promise<{ results: Result[] }>
}

async function outcomesOf(t: TestContext, source: string, limitMs = 0): Promise<string[]> {
  const module = join(makeTempDir(t), 'module.mjs')
  writeFileSync(module, `import { after, suite, test } from 'node:test'\n${source}`)
  const { results } = await runTestProcess(module, limitMs)
  return results.flatMap(({ name, suites = [], outcome }) =>
    outcome === undefined ? [] : `${outcome.kind}: ${[...suites, name].join('/')}`,
  )
}

for (const { name, source, limitMs, outcomes } of [
  {
    name: 'each test of a suite counts once',
    source: `suite('s', () => { test('a'); test('b', () => { throw 1 }); test('c', { skip: true }) })`,
    outcomes: ['passed: s/a', 'failed: s/b', 'skipped: s/c'],
  },
  {
    name: 'tests of one name are told apart by their suites, also when these run at once',
    source: `suite('all', { concurrency: true }, () => {
      let end
      const ended = new Promise((resolve) => (end = resolve))
      suite('slow', () => void test('a', () => ended))
      suite('quick', () => void test('a', () => { end(); throw 1 }))
    })`,
    outcomes: ['passed: all/slow/a', 'failed: all/quick/a'],
  },
  {
    name: 'a suite fails if its clean-up does',
    source: `suite('s', () => { after(() => { throw 1 }); test('a') })`,
    outcomes: ['passed: s/a', 'failed: s'],
  },
  {
    name: 'a process that crashes is a failure',
    source: `test('a', () => process.kill(process.pid, 'SIGKILL'))`,
    outcomes: ['failed: the process ended with SIGKILL'],
  },
  {
    name: 'a process that does not end is a failure',
    source: 'for (;;);',
    limitMs: 100,
    outcomes: ['failed: the process did not end within 0.1 s (ETCD_TS_FILE_SECONDS)'],
  },
]) {
  void test(name, async (t) => assert.deepEqual(await outcomesOf(t, source, limitMs), outcomes))
}

void test('a program that a test leaves behind is ended', async (t) => {
  const server = createServer().listen(0, '127.0.0.1')
  freeAfter(t, () => void server.close())
  await once(server, 'listening')
  const gone = once(server, 'connection').then(([socket]) => once((socket as Socket).resume(), 'close'))
  const program = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1', console.log)`
  const source = `
    import { spawn } from 'node:child_process'
    spawn(process.execPath, ['-e', "${program}"]).stdout.on('data', () => process.exit(3))`
  assert.deepEqual(await outcomesOf(t, source), ['failed: the process ended with exit code 3'])
  await gone
})
