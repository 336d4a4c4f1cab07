// The command of `etcdctl lock` does not run without the lock.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Client, Mutex, Session } from '@etcd-ts/client'
import {
  ClientLink,
  ClusterProcess,
  ServerProcess,
  findEtcd,
  skipWithout,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  tier,
} from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { inTerminal, skipWithoutTerminal } from './in-terminal.ts'
import { RunningCtl } from './running-ctl.ts'

/** Prints the IDs of a shell, its child without an environment, and an orphan in another session. */
const FAMILY =
  'echo $$; env -i sleep 300 & echo $!; (setsid sleep 300 & echo $!); echo "$ETCD_LOCK_KEY" ready; wait'
const STUBBORN = `trap '' TERM; ${FAMILY}`

function runningOf({ stdout }: RunningCtl): number[] {
  return stdout
    .match(/^\d+$/gm)!
    .map(Number)
    .filter((pid) => {
      try {
        return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ')
      } catch {
        return false // it has exited
      }
    })
}

for (const { program, options } of [
  { program: ours, options: { skip: process.platform !== 'linux' } },
  { program: real, options: { skip: process.platform !== 'linux' || skipWithoutReal, ...tier('long') } },
])
  void test(`lock with a command on ${program.title}`, options, async (t) => {
    const { endpoint, clientPort } = await ServerProcess.start(t, { program })
    const client = Client.create({ endpoints: [endpoint] })
    freeAfter(t, () => client.close())
    let locks = 0
    const hold = async (script: string, flags = [`--endpoints=${endpoint}`]): Promise<RunningCtl> => {
      const holder = new RunningCtl(t, ourCtlCommand(), [
        'lock',
        `lock${++locks}`,
        ...flags,
        '--',
        'sh',
        '-c',
        script,
      ])
      await holder.printed('ready')
      return holder
    }
    const keyOf = ({ stdout }: RunningCtl): string => /(\S+) ready/.exec(stdout)![1]!
    const revoke = (holder: RunningCtl) =>
      client.lease.revoke({ ID: BigInt(`0x${keyOf(holder).split('/')[1]}`) })
    const acquire = async (): Promise<void> =>
      new Mutex(await Session.open(client), Buffer.from(`lock${locks}`)).lock()

    await t.test(
      'a holder that is cut off has killed all processes before the next one gets the lock',
      async () => {
        const link = await ClientLink.start(t, clientPort)
        const holder = await hold(STUBBORN, [`--endpoints=${link.endpoint}`])
        assert.equal(runningOf(holder).length, 3)
        link.stall()
        await acquire()
        assert.deepEqual(runningOf(holder), [])
        assert.equal(await holder.exit, 1)
        assert.match(
          holder.stderr,
          /lock lost \(its lease could not be renewed in time\); the command was terminated/,
        )
      },
    )

    await t.test(
      'a revoked lease or a deleted key is a failure, even if the command exits with 0',
      async () => {
        for (const lose of [
          revoke,
          (holder: RunningCtl) => client.kv.deleteRange({ key: Buffer.from(keyOf(holder)) }),
        ]) {
          const holder = await hold(`trap 'echo cleaned; exit 0' TERM; ${FAMILY}`)
          await lose(holder)
          assert.equal(await holder.exit, 1)
          assert.match(holder.stdout + holder.stderr, /cleaned\nError: lock lost/)
        }
      },
    )

    await t.test('signals are passed on, and leave no process behind', async () => {
      for (const name of ['TERM', 'HUP'] as const) {
        const holder = await hold(`trap 'exit 42' ${name}; ${FAMILY}`)
        const exit = holder.end(`SIG${name}`)
        await acquire()
        assert.deepEqual([runningOf(holder), await exit], [[], 42])
      }
    })

    await t.test('a signal to the process group arrives once', async () => {
      const lockInGroup = async (...command: string[]): Promise<RunningCtl> => {
        const words = [`--endpoints=${endpoint}`, 'lock', `lock${++locks}`, '--', ...command]
        const holder = new RunningCtl(t, ['setsid', ...ourCtlCommand()], words)
        await holder.printed('ready')
        process.kill(-holder.pid, 'SIGTERM')
        return holder
      }
      const counter = (onTerm: string): string[] => [
        process.execPath,
        '-e',
        `process.on('SIGTERM', () => { console.log('term'); ${onTerm} }).on('SIGUSR2', () => process.exit())
        setTimeout(() => {}, 300_000)
        console.log('ready')`,
      ]
      // SIGUSR2 comes back through etcdctl, and so after a SIGTERM that it would have passed on.
      const echoing = counter(`setTimeout(() => process.kill(process.ppid, 'SIGUSR2'), 50)`)
      const leftBehind = ['sh', '-c', '"$@" & wait', 'sh', ...counter('setTimeout(process.exit, 500)')]
      for (const command of [echoing, ['setsid', ...echoing], leftBehind]) {
        const holder = await lockInGroup(...command)
        await holder.exit
        assert.equal(holder.stdout, 'ready\nterm\n', command[0])
      }
    })

    await t.test('after a signal, child processes have time to clean up', async () => {
      const holder = await hold(
        `(trap 'sleep 2; echo cleaned; exit' TERM; sleep 300 & echo ready; wait) & wait`,
      )
      await holder.end('SIGTERM')
      assert.match(holder.stdout, /cleaned/)
    })

    await t.test('--keep-running lets the command finish', async () => {
      const holder = await hold(FAMILY, [`--endpoints=${endpoint}`, '--keep-running'])
      await revoke(holder)
      await acquire()
      for (const pid of runningOf(holder).slice(1)) process.kill(pid)
      assert.equal(await holder.exit, 0)
    })

    await t.test(
      'the command keeps its terminal, and gets Ctrl-C once',
      { skip: skipWithoutTerminal },
      async () => {
        // SIGUSR2 comes back through etcdctl, and so after a SIGINT that it would have passed on.
        const script = `let count = 40
        process.on('SIGINT', () => { count++; process.kill(process.ppid, 'SIGUSR2') })
        process.on('SIGUSR2', () => process.exit(count))
        setTimeout(() => {}, 300_000)
        fs.writeFileSync('/dev/tty', 'ready\\n')`
        const terminal = inTerminal(t, [
          ...ourCtlCommand(),
          `--endpoints=${endpoint}`,
          'lock',
          'tty',
          '--',
          process.execPath,
          '-e',
          script,
        ])
        await terminal.screen.waitFor(/ready/)
        assert.equal(await terminal.interrupt(), 41)
      },
    )
  })

// A follower of etcd keeps waiting for the former leader's response to a renewal.
const etcd = findEtcd('3.7')?.server
void test(
  'a command outlasts a paused leader, whatever the order of the endpoints',
  { skip: skipWithout(etcd, 'etcd 3.7') ?? false, ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { program: etcd!, size: 3 })
    const { endpoints } = cluster
    const script = `trap 'sleep 13 && echo survived; kill $!' USR2; sleep 300 & echo ready; wait`
    const holders = endpoints.map((_, at) => {
      const rotated = [...endpoints.slice(at), ...endpoints.slice(0, at)]
      return new RunningCtl(t, ourCtlCommand(), [
        `--endpoints=${rotated.join(',')}`,
        'lock',
        `lock${at}`,
        '--ttl=13',
        '--',
        'sh',
        '-c',
        script,
      ])
    })
    for (const holder of holders) await holder.printed('ready')
    const { server } = await cluster.leader()
    server.pause()
    await Promise.all(holders.map((holder) => holder.end('SIGUSR2')))
    for (const { stdout, stderr } of holders) assert.match(stdout, /survived/, stderr)
  },
)

void test("lock adds its error to those of its command in a file, as etcd's does", async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const job = ['sh', '-c', 'echo "the job has failed" >&2; exit 3']
  const line = [...ourCtlCommand(), `--endpoints=${endpoint}`, 'lock', 'job', '--', ...job]
  for (const redirect of ['>log 2>&1', '>>log 2>>log', '>log 2>log', '>log 2>>log']) {
    const cwd = makeTempDir(t)
    assert.equal(spawnSync('sh', ['-c', `exec "$@" ${redirect}`, 'sh', ...line], { cwd }).status, 3)
    assert.equal(
      readFileSync(join(cwd, 'log'), 'utf8'),
      'the job has failed\nError: exit status 3\n',
      redirect,
    )
  }
})
