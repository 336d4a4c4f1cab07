// Programs that are started with SIGHUP ignored keep ignoring it.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { eventually, freeAfter, makeTempDir, ourCtlCommand, ourPrograms, reservePort } from '@etcd-ts/testkit'
import { inTerminal, skipWithoutTerminal } from '../ctl/in-terminal.ts'
import { runWell } from '../ctl/run-tool.ts'
import { RunningCtl } from '../ctl/running-ctl.ts'

const bin = (name: string): string => join(ourPrograms, name)

void test('nohup', { skip: process.platform !== 'linux' || skipWithoutTerminal }, async (t) => {
  const directory = makeTempDir(t)
  const log = join(directory, 'log')
  const url = `http://127.0.0.1:${await reservePort(t)}`
  const logged = (pattern: RegExp): Promise<string> =>
    eventually(String(pattern), 120_000, async () => pattern.exec(await readFile(log, 'utf8'))?.[0])
  const script = ': > "$0"; nohup "$@" > "$0" 2>&1 & echo $$ $! started; wait'
  const terminal = inTerminal(t, [
    'sh',
    '-c',
    script,
    log,
    bin('etcd'),
    `--data-dir=${directory}/data`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    '--listen-peer-urls=http://127.0.0.1:0',
  ])
  const [shell, member] = (await terminal.screen.waitFor(/started/)).split(' ').map(Number)
  freeAfter(t, () => void process.kill(member!, 'SIGKILL'))
  await logged(/ready to serve client requests/)
  process.kill(shell!, 'SIGKILL')
  assert.match(await logged(/received signal; \w+/), /checking/, 'the member outlives its terminal')

  const start = (prefix: string[], ...words: string[]): RunningCtl =>
    new RunningCtl(t, ['setsid', ...prefix, bin('etcdctl'), `--endpoints=${url}`], words)
  const put = (value: string): Promise<string> =>
    runWell(ourCtlCommand(), `--endpoints=${url}`, 'put', 'k', value)

  await t.test('a watch runs on, but only under nohup', async () => {
    const [kept, plain] = [start(['nohup'], 'watch', 'k', '--rev=1'), start([], 'watch', 'k', '--rev=1')]
    await Promise.all([put('before'), kept.printed('before'), plain.printed('before')])
    process.kill(kept.pid, 'SIGHUP')
    assert.equal(await plain.end('SIGHUP'), null)
    await Promise.all([put('after'), kept.printed('after')])
  })

  await t.test('the command of a lock runs on', async () => {
    const holder = start(['nohup'], 'lock', 'l', '--', 'sh', '-c', 'kill -HUP 0; echo alive $ETCD_TS_NOHUP')
    assert.deepEqual([await holder.exit, holder.stdout], [0, 'alive\n'])
  })
})
