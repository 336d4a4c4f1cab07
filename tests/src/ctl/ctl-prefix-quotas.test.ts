// What the client and etcdctl make of the limits of `--quota-prefix-bytes`.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Client, Etcd, Queue } from '@etcd-ts/client'
import { diagnose } from '@etcd-ts/client/diagnostics'
import {
  ClusterProcess,
  ServerProcess,
  eventually,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourServer,
} from '@etcd-ts/testkit'
import { real, skipWithoutReal } from '../common/mixed-programs.ts'
import { paste, runTool, runWell } from './run-tool.ts'

const VALUE = 'x'.repeat(10_000)
const REJECTION = { reason: 'prefixQuotaExceeded', outcome: 'failed' }
const WAIT_MS = 60_000

interface Finding {
  readonly kind: string
  readonly remedies: readonly { readonly args: readonly string[]; readonly command: string }[]
}

void test('a member with limits', async (t) => {
  const flags = ['--unsafe-no-fsync', '--quota-prefix-bytes=/apps/*/=101000,/none/=10,/apps/loop/inner/=1MB']
  const { clientUrl } = await ServerProcess.start(t, { flags })
  const warnings: string[] = []
  const etcd = new Etcd({
    endpoints: [clientUrl],
    timeoutMs: WAIT_MS,
    logger: { info: () => undefined, warn: (text: string) => warnings.push(text) },
  })
  freeAfter(t, () => etcd.close())
  const directory = makeTempDir(t)
  const ctl = [...ourCtlCommand(), `--endpoints=${clientUrl}`, '--dial-timeout=60s', '--command-timeout=60s']
  const fill = async (prefix: string, count: number): Promise<number> => {
    for (let i = 0; i < count; i++) await etcd.put(`${prefix}${i}`, VALUE)
    return (await etcd.put('/other', '')).revision
  }
  const compact = async (): Promise<string> =>
    runWell(ctl, 'compaction', String(await fill('', 0)), '--physical')
  const clear = async (): Promise<void> => {
    await runWell(ctl, 'del', '--prefix', '/apps/')
    await compact()
  }
  const doctor = async (): Promise<Finding> => {
    const { code, stdout } = await runTool(ctl, 'doctor', '-w', 'json')
    const { findings } = JSON.parse(stdout) as { findings: Finding[] }
    assert.deepEqual([code, findings.length], [6, 1], stdout)
    return findings[0]!
  }

  await t.test('the client reports a definite failure', async () => {
    await assert.rejects(etcd.put('/none/key', 'value'), REJECTION)
    await assert.rejects(etcd.lock('/none/lock'), REJECTION)
    await assert.rejects(etcd.campaign('/none/leader', 'me'), REJECTION)
  })

  await t.test('a queue releases its task, and its workers wait for room', async () => {
    const queue = new Queue(etcd.at('/apps/queue/'), { retryDelaySeconds: 600 })
    await queue.add('task')
    const task = await queue.take()
    await fill('/apps/queue/filler', 7)
    await etcd.put('/apps/queue/filler0', VALUE + VALUE)
    await task.release()
    const stop = new AbortController()
    const working = queue.work(() => stop.abort(), { signal: stop.signal })
    await eventually('a warning', WAIT_MS, async () =>
      warnings.find((text) => /keeps trying.*prefix quota/.test(text)),
    )
    await runWell(ctl, 'del', '--prefix', '/apps/queue/filler')
    await compact()
    await working
    assert.deepEqual(await queue.count(), { ready: 0, delayed: 0, held: 0, dead: 0 })
    await clear()
  })

  await t.test('du lists the limits, and doctor warns, with escaped prefixes', async () => {
    await fill('/apps/a \x1b$(b)/', 7)
    await etcd.put('/apps/a \x1b$(b)/more', 'x'.repeat(1000))
    const line = String.raw`LIMITED PREFIX\n.* 101 kB +71% +\$'/apps/a \\x1b\\x24\\x28b\\x29/'\n`
    assert.match(await runWell(ctl, 'du'), new RegExp(line))
    assert.match(await runWell(ctl, 'du', '-w', 'fields'), /"LimitBytes" : 101000\n/)
    assert.doesNotMatch(await runWell(ctl, 'du', '/other'), /limit/i)
    const { kind, remedies } = await doctor()
    assert.deepEqual([kind, remedies.map(({ args }) => args)], ['prefixFillingUp', [['du', '/apps/a']]])
    assert.match((await runTool(ctl, 'doctor')).stdout, /filling up: "\/apps\/a \\x1b\$\(b\)\/" uses /)
    await clear()
  })

  await t.test("doctor's commands free a prefix that is full of history, and keep the latest", async () => {
    // These have a limit of their own, and must not hide the history.
    await fill('/apps/loop/inner/', 20)
    for (let i = 0; i < 8; i++) await fill('/apps/loop/', 1)
    await assert.rejects(fill('/apps/loop/', 1), REJECTION)
    const { kind, remedies } = await doctor()
    assert.deepEqual([kind, remedies.map(({ args }) => args[0])], ['prefixFull', ['du', 'compaction']])
    for (const { command } of remedies) assert.equal((await paste(command, directory)).code, 0)
    const { revision } = await etcd.get('/apps/loop/0')
    assert.equal((await etcd.get('/apps/loop/0', { revision: revision - 1 })).value, VALUE)
    await fill('/apps/loop/', 1)
    await clear()
  })

  await t.test('undo and import stop, and their advice restores the keys', async () => {
    const revision = await fill('/apps/undo/', 6)
    const file = join(directory, 'export.json')
    writeFileSync(file, await runWell(ctl, 'export', '/apps/undo/'))
    await runWell(ctl, 'del', '--prefix', '/apps/undo/')
    const imported = await runTool(ctl, 'import', file, '--apply')
    assert.match(imported.stderr, /^0 created.*only the listed changes were made.\nRaise the limit/s)
    const { stderr } = await runTool(ctl, 'undo', '--prefix', '/apps/undo/', `--rev=${revision}`, '--apply')
    assert.match(stderr, /prefix quota exceeded.*The undo is incomplete.*Do not compact/s)
    const command = stderr.trimEnd().split('\n').at(-1)!
    const saved = await paste(command, directory)
    assert.match(saved.stderr, /To make room in that prefix.*Keep undo-/s)
    assert.doesNotMatch(imported.stderr + stderr + saved.stderr, /quota-backend-bytes|Discarding/)
    await compact()
    assert.equal((await paste(command, directory)).stdout, '6 keys restored\n')
  })

  await t.test('import gives its advice if not even one key fits', async () => {
    await clear()
    await fill('/apps/full/old', 1)
    const file = join(directory, 'one.json')
    writeFileSync(file, await runWell(ctl, 'export', '/apps/full/'))
    await clear()
    await assert.rejects(fill('/apps/full/', 100), REJECTION)
    assert.match((await runTool(ctl, 'import', file, '--apply')).stderr, /were made.\nRaise the limit/)
  })

  await t.test('an import continues with its --rev if only the remaining keys fit', async () => {
    await clear()
    await etcd.put('/apps/resume/large', VALUE.repeat(5))
    await etcd.put('/apps/resume/small', VALUE)
    const file = join(directory, 'two.json')
    writeFileSync(file, await runWell(ctl, 'export', '/apps/resume/'))
    await clear()
    // The first run got this far.
    const { revision } = await etcd.put('/apps/resume/large', VALUE.repeat(5))
    await etcd.put('/apps/resume/other', VALUE)
    await runWell(ctl, 'import', file, '--apply', `--rev=${revision - 1}`)
    assert.equal((await etcd.get('/apps/resume/small')).value, VALUE)
  })

  await t.test('doctor suggests a compaction for directories that share a limit', async () => {
    await clear()
    // The live keys of other directories must not hide the history.
    await fill('/apps/own/', 6)
    const shared = `/apps/${'long'.repeat(200)}/`
    for (let i = 0; i < 7; i++) await fill(shared, 1)
    const { remedies } = await doctor()
    assert.deepEqual(
      remedies.map(({ args }) => args[0]),
      ['du', 'compaction'],
    )
    for (const { command } of remedies) assert.equal((await paste(command, directory)).code, 0)
    await eventually(
      'no finding',
      WAIT_MS,
      async () => (await runTool(ctl, 'doctor')).code === 0 || undefined,
    )
  })
})

void test('doctor finds different rules, and members of etcd', { skip: skipWithoutReal }, async (t) => {
  const limited = { ...ourServer() }
  const cluster = await ClusterProcess.start(t, {
    programs: [limited, ourServer(), real],
    flags: (program) => (program === limited ? ['--quota-prefix-bytes=/a/=1MB'] : []),
  })
  const client = await Client.connect({ endpoints: cluster.members.map(({ endpoint }) => endpoint) })
  freeAfter(t, () => client.close())
  const { findings } = await diagnose(client, { timeoutMs: WAIT_MS, comparesHashes: false })
  assert.deepEqual(
    findings
      .filter(({ kind }) => kind.startsWith('prefix'))
      .map(({ kind, severity, members }) => [kind, severity, members.map(({ name }) => name)]),
    [
      ['prefixRulesDiffer', 'warning', ['m1', 'm2']],
      ['prefixRulesUnenforced', 'warning', ['m3']],
    ],
  )
})
