// Every signal that can be caught, for every program, beside etcd. docs/reference/differences/server.md explains the differences.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { ManualScope, cleanEnvironment, eventually, makeTempDir, reservePort, tier } from '@etcd-ts/testkit'
import { runWell } from '../../ctl/run-tool.ts'
import { Neighbour, WAIT } from './neighbour.ts'
import {
  type Product,
  type Stage,
  type Subject,
  memberFlags,
  ours,
  put,
  startStage,
  subjects,
  subjectsOf,
  theirs,
  visit,
} from './subjects.ts'

const { signals } = constants
const numbers = (names: string): number[] =>
  names.split(' ').map((name) => signals[`SIG${name}` as NodeJS.Signals])
/** The C library keeps 32 and 33 for itself. The kernel discards the signals of job control, since the programs have no shell. */
const CATCHABLE = Array.from({ length: 64 }, (_, i) => i + 1).filter(
  (signal) => ![...numbers('KILL STOP'), 32, 33].includes(signal),
)
const FAULTS = numbers('QUIT ILL TRAP ABRT BUS FPE SEGV STKFLT SYS')
const REAL_TIME_MIN = 34

/** The exit code, the negated signal, or undefined if the program runs on. */
function endingOf(product: Product, subject: Subject, signal: number): number | undefined {
  const isOurs = product === ours
  if (numbers('INT TERM').includes(signal)) return /lock|elect|test-cluster/.test(subject) ? 0 : -signal
  if (signal === signals.SIGHUP) {
    if (isOurs && subject === 'member') return undefined
    return subject === 'etcd-test-cluster' ? 0 : -signal
  }
  if (FAULTS.includes(signal)) return isOurs ? -signal : 2
  if (signal === REAL_TIME_MIN) return -signal
  if (signal === signals.SIGPROF || signal > REAL_TIME_MIN) return isOurs ? -signal : undefined
  return undefined
}

const isListening = (port: number): Promise<boolean> =>
  fetch(`http://127.0.0.1:${port}/json/list`).then(
    () => true,
    () => false,
  )

for (const product of [ours, theirs]) {
  void describe(`signals to ${product.title}`, { skip: product.skip }, () => {
    const scope = new ManualScope()
    after(() => scope.end())
    let stage: Stage
    before(async () => void (stage = await startStage(scope, product)))

    for (const subject of subjectsOf(product)) {
      const ending = (signal: number): number | undefined => endingOf(product, subject, signal)
      const isInCi = subject === 'member'

      void test(`${subject} ignores the signals that it has no use for`, tier('long', !isInCi), async (t) => {
        const port = await reservePort(t)
        const program = await subjects[subject](t, stage, { env: { NODE_OPTIONS: `--inspect-port=${port}` } })
        for (const signal of CATCHABLE.filter((each) => ending(each) === undefined))
          await program.signal(signal)
        // Go leaves some of them blocked.
        const { SIGUSR1 } = signals
        await eventually('the delivery', WAIT.timeoutMs, async () =>
          ((await program.signalMask('ShdPnd')) >> BigInt(SIGUSR1 - 1)) % 2n === 0n ? true : undefined,
        )
        assert.equal(await isListening(port), false)
        await program.signal('SIGTERM')
        assert.equal(await program.exit(), ending(signals.SIGTERM), program.output.tail())
        assert.equal(program.output.find(/Debugger/), undefined)
      })

      // Of the real-time signals, the first two and the last.
      for (const signal of CATCHABLE.filter(
        (each) => ending(each) !== undefined && (each < 36 || each === 64),
      ))
        void test(`${subject} ends on signal ${signal}`, tier('long'), async (t) => {
          const program = await subjects[subject](t, stage, {})
          await program.signal(signal)
          const status = await program.exit()
          // Go sometimes crashes while it prints the stacks of a fault that has not happened.
          if (product === theirs && FAULTS.includes(signal) && status === -signals.SIGSEGV) return
          assert.equal(status, ending(signal), program.output.tail())
        })
    }

    void test('etcdctl dies of SIGPIPE when its output is closed', async (t) => {
      const program = await subjects['etcdctl watch'](t, stage, {})
      await program.ask('close')
      await put(stage, 'unread')
      assert.equal(await program.exit(), -signals.SIGPIPE)
    })

    void test('the command of etcdctl lock inherits no ignored or blocked signal, and no variable', async () => {
      const env = { ...cleanEnvironment(), PWD: process.cwd() }
      const run = (...words: string[]): string => {
        const line = [`--endpoints=${stage.server.endpoint}`, 'lock', 'child', '--', ...words]
        return spawnSync(product.etcdctl, line, { env, encoding: 'utf8' }).stdout
      }
      assert.match(run('grep', '^Sig[BI]', '/proc/self/status'), /^SigBlk:\s+0+\nSigIgn:\s+0+\n$/)
      // Where /bin/sh is Bash, it adds SHLVL.
      const names = run('env').match(/^(?!SHLVL=)\w+/gm)!
      assert.deepEqual(names.toSorted(), [...Object.keys(env), 'ETCD_LOCK_KEY', 'ETCD_LOCK_REV'].toSorted())
    })

    if (product === ours)
      void test('etcdctl lock passes SIGUSR1 on to its command', async (t) => {
        const script = 'trap "exit 7" USR1; echo ready; while :; do sleep 0.1; done'
        const line = [`--endpoints=${stage.server.endpoint}`, 'lock', 'usr1', '--', 'sh', '-c', script]
        const program = new Neighbour(t, [product.etcdctl, ...line])
        await program.output.waitFor(/ready/, WAIT)
        await program.signal('SIGUSR1')
        assert.equal(await program.exit(), 7)
      })

    const asInit = ['unshare', '--pid', '--fork', '--kill-child']
    const skip = spawnSync(asInit[0]!, [...asInit.slice(1), 'true']).status !== 0 && 'needs a PID namespace'
    void test('SIGTERM ends etcdctl as PID 1', { skip }, async (t) => {
      const line = [product.etcdctl, `--endpoints=${stage.server.endpoint}`, 'watch', 'key', '--rev=1']
      const program = new Neighbour(t, [...asInit, ...line])
      await program.output.waitFor(/first/, WAIT)
      process.kill(parseInt(await runWell(['pgrep'], '-P', String(await program.pid()))), 'SIGTERM')
      assert.equal(await program.exit(), 2)
    })
  })
}

void describe("Node's diagnostics", { skip: ours.skip }, () => {
  /** Gets SIGUSR1 before the program's first line, and waits there for a line of input. */
  const PAUSE = `
    const { readFileSync, readSync, writeSync } = require('node:fs')
    const isBlocked = /^SigBlk:\\s+0*200$/m.test(readFileSync('/proc/self/status', 'latin1'))
    process.kill(process.pid, 'SIGUSR1')
    while (!isBlocked && require('node:inspector').url() === undefined);
    writeSync(1, 'paused\\n')
    readSync(0, Buffer.alloc(100))`

  void test('SIGUSR1 during the start gives nobody a debugger', async (t) => {
    const [directory, port, debuggerPort] = [makeTempDir(t), await reservePort(t), await reservePort(t)]
    writeFileSync(join(directory, 'pause.cjs'), PAUSE)
    const env = { NODE_OPTIONS: `--inspect-port=${debuggerPort} --require ${directory}/pause.cjs` }
    const program = new Neighbour(t, [ours.etcd, ...(await memberFlags(t, port))], { env })
    await program.output.waitFor(/paused/, WAIT)
    assert.equal(await isListening(debuggerPort), false)
    await program.ask('type go on')
    await visit(port)
    assert.equal(await isListening(debuggerPort), false)
  })

  void test('--inspect and --report-on-signal in NODE_OPTIONS work', tier('long'), async (t) => {
    const [directory, port, debuggerPort] = [makeTempDir(t), await reservePort(t), await reservePort(t)]
    const env = { NODE_OPTIONS: `--inspect=${debuggerPort} --report-on-signal --report-dir=${directory}` }
    const program = new Neighbour(t, [ours.etcd, ...(await memberFlags(t, port))], { env })
    await visit(port)
    assert.match(await (await fetch(`http://127.0.0.1:${debuggerPort}/json/list`)).text(), /ws:/)
    await program.signal('SIGUSR2')
    await program.output.waitFor(/report completed/, WAIT)
    assert.match(readFileSync(join(directory, readdirSync(directory)[0]!), 'utf8'), /"SIGUSR2"/)
  })
})
