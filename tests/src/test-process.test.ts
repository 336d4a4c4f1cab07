// The runner of `npm test` counts whatever goes wrong in a test process as a failure, and continues.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, type Socket, createServer } from 'node:net'
import { basename, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { freeAfter, makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

interface Result {
  readonly name: string
  readonly suites?: readonly string[]
  readonly outcome?: { readonly kind: string }
}

const urlOf = (name: string): string => pathToFileURL(join(repositoryRoot, 'scripts', 'testing', name)).href
const { runTestProcess, timeoutSecondsOf } = (await import(urlOf('test-process.mjs'))) as {
  runTestProcess: (
    module: string,
    timeoutMs: number,
  ) => Promise<{ results: Result[]; cpuMs: Map<string, number> }>
  timeoutSecondsOf: (env: Record<string, string>) => number
}

async function outcomesOf(t: TestContext, source: string, timeoutMs = 0): Promise<string[]> {
  const module = join(makeTempDir(t), 'module.mjs')
  writeFileSync(
    module,
    `import '${urlOf('flush-events.mjs')}'\nimport { after, suite, test } from 'node:test'\n${source}`,
  )
  const { results } = await runTestProcess(module, timeoutMs)
  return results.flatMap(({ name, suites = [], outcome }) =>
    outcome === undefined ? [] : `${outcome.kind}: ${[...suites, name].join('/')}`,
  )
}

for (const { name, source, timeoutMs, outcomes } of [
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
    outcomes: ['failed: the process exited with SIGKILL'],
  },
  {
    name: 'a process that waits for a hung child is a failure',
    source: `import { execFileSync } from 'node:child_process'
      execFileSync(process.execPath, ['-e', 'process.kill(process.pid, "SIGSTOP")'])`,
    timeoutMs: 500,
    outcomes: ['failed: the process timed out after 0.5 s (ETCD_TS_TIMEOUT_SECONDS)'],
  },
  {
    name: 'a process that does not end is a failure',
    source: 'for (;;);',
    timeoutMs: 100,
    outcomes: ['failed: the process timed out after 0.1 s (ETCD_TS_TIMEOUT_SECONDS)'],
  },
]) {
  void test(name, async (t) => assert.deepEqual(await outcomesOf(t, source, timeoutMs), outcomes))
}

for (const [how, body] of [
  ['waits', 'new Promise(() => setInterval(() => {}, 1000))'],
  ['loops', '{ for (;;); }'],
]) {
  void test(`a test that ${how} forever times out under its own name`, async (t) => {
    const source = `test('a', () => {}); suite('s', () => void test('b', () => ${body}))`
    // On a busy machine a short timeout expires before the process reaches `b`.
    for (const timeoutMs of [250, 1000, 4000, 16_000, 64_000]) {
      const outcomes = await outcomesOf(t, source, timeoutMs)
      const timedOut = `failed: b timed out after ${timeoutMs / 1000} s (ETCD_TS_TIMEOUT_SECONDS)`
      if (outcomes.at(-1) === timedOut) return assert.deepEqual(outcomes, ['passed: a', timedOut])
    }
    assert.fail('no timeout named the test')
  })
}

void test(
  'CPU time counts for the file that has used it, with that of a child which is still running',
  { skip: process.platform !== 'linux' && 'needs /proc' },
  async (t) => {
    const directory = makeTempDir(t)
    const work =
      'while (process.cpuUsage().user + process.cpuUsage().system < 1e6); console.log(); process.stdin.resume()'
    const files = {
      'busy.mjs': `import { spawn } from 'node:child_process'
        let child
        test('busy', (_, done) => void (child = spawn(process.execPath, ['-e', '${work}'])).stdout.once('data', () => done()))
        after(() => child.kill())`,
      'idle.mjs': `test('idle', () => {})`,
      'module.mjs': `import '${urlOf('flush-events.mjs')}'; import './busy.mjs'; import './idle.mjs'`,
    }
    for (const [name, source] of Object.entries(files))
      writeFileSync(join(directory, name), `import { after, test } from 'node:test'\n${source}`)
    const { cpuMs } = await runTestProcess(join(directory, 'module.mjs'), 60_000)
    assert.deepEqual(
      [...cpuMs].map(([file, ms]) => [basename(file), ms > 950]),
      [
        ['busy.mjs', true],
        ['idle.mjs', false],
      ],
    )
  },
)

void test('every run has a timeout, unless it is turned off', () => {
  const environments = [
    {},
    { ETCD_TS_SCALE: '0.5' },
    { ETCD_TS_SCALE: '10' },
    { ETCD_TS_TIMEOUT_SECONDS: '0' },
  ]
  assert.deepEqual(environments.map(timeoutSecondsOf), [300, 1800, 18_000, 0])
})

void test('a program that a test leaves behind is ended', async (t) => {
  const server = createServer().listen(0, '127.0.0.1')
  freeAfter(t, () => void server.close())
  await once(server, 'listening')
  const gone = once(server, 'connection').then(([socket]) => once((socket as Socket).resume(), 'close'))
  const program = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1', console.log)`
  const source = `
    import { spawn } from 'node:child_process'
    spawn(process.execPath, ['-e', "${program}"]).stdout.on('data', () => process.exit(3))`
  assert.deepEqual(await outcomesOf(t, source), ['failed: the process exited with exit code 3'])
  await gone
})
