// Every program that runs until it is stopped, with an output that takes nothing: a full pipe or socket, or a stopped terminal.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, readFileSync, readdirSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  ManualScope,
  type Scope,
  ServerProcess,
  eventually,
  makeTempDir,
  reservePort,
  tier,
} from '@etcd-ts/testkit'
import { runWell } from '../../ctl/run-tool.ts'
import { Neighbour, type Surroundings, WAIT } from './neighbour.ts'
import { type Stage, memberFlags, ours, startStage, testCluster, theirs, visit } from './subjects.ts'

const KINDS = ['pipe', 'foreign pipe', 'socket', 'terminal'] as const
const [SIGTERM, SIGPIPE] = [-15, -13]
/** How often `make-mirror` prints its count. */
const COUNT_INTERVAL_MS = 30_000

/** One program, with a name that no other run uses. */
class Run {
  static #count = 0
  readonly name = `run-${++Run.#count}`
  readonly scope: Scope
  readonly stage: Stage
  readonly #surroundings: Surroundings

  constructor(scope: Scope, stage: Stage, kind: (typeof KINDS)[number]) {
    this.scope = scope
    this.stage = stage
    this.#surroundings = { kind, mode: 'stalled' }
  }

  start(line: readonly string[], env: Record<string, string> = {}): Neighbour {
    return new Neighbour(this.scope, line, { ...this.#surroundings, env })
  }

  etcdctl(...words: string[]): Neighbour {
    return this.start([this.stage.product.etcdctl, `--endpoints=${this.stage.server.endpoint}`, ...words])
  }

  /** Runs another command, whose output is read. */
  ask(...words: string[]): Promise<string> {
    const { product, server } = this.stage
    return runWell([product.etcdctl], `--endpoints=${server.endpoint}`, '--command-timeout=2m', ...words)
  }

  async metric(name: string): Promise<number> {
    const page = await (await fetch(`${this.stage.server.clientUrl}/metrics`)).text()
    return Number(new RegExp(`^${name} (\\d+)`, 'm').exec(page)![1])
  }

  /** By the second renewal of its lease, a command has tried to print. */
  async renewing(...words: string[]): Promise<Neighbour> {
    const renewals = (): Promise<number> => this.metric('etcd_debugging_lease_renewed_total')
    const earlier = await renewals()
    const program = this.etcdctl(...words)
    await until('two renewals', async () => (await renewals()) >= earlier + 2)
    return program
  }
}

function until(what: string, holds: () => boolean | Promise<boolean>): Promise<unknown> {
  return eventually(what, WAIT.timeoutMs, async () => (await holds()) || undefined)
}

interface Worker {
  /** Resolves when the program has gone on working after a line that it could not print. */
  start(run: Run): Promise<Neighbour>
  /** The whole of that line. */
  readonly line: RegExp
  /** The exit after SIGTERM. */
  readonly stopped: number
  /** Whether it outlives its reader. */
  readonly ignoresClose?: true
  /** What etcd's does not do while its output is stuck, or because there is none. */
  readonly etcdFails?: 'work' | 'signal'
}

const proxy = (name: string): Worker => ({
  async start(run) {
    const port = await reservePort(run.scope)
    const flags = [`--endpoints=${run.stage.server.endpoint}`, `--listen-addr=127.0.0.1:${port}`]
    const program = run.start([ours.etcd, name, 'start', ...flags])
    await visit(port)
    return program
  },
  line: /\w/,
  stopped: SIGTERM,
  ignoresClose: true,
  etcdFails: 'work',
})

const workers: Record<string, Worker> = {
  'lease keep-alive': {
    start: async (run) =>
      run.renewing('lease', 'keep-alive', (await run.ask('lease', 'grant', '12')).split(' ')[1]!),
    line: /^lease \w+ keepalived with TTL\(12\)\r?$/,
    stopped: SIGTERM,
  },
  lock: {
    start: (run) => run.renewing('lock', run.name),
    line: /^run-\d+\/\w+\r?$/,
    stopped: 1,
    etcdFails: 'signal',
  },
  elect: {
    start: (run) => run.renewing('elect', run.name, 'proposal'),
    line: /^proposal\r?$/,
    stopped: 1,
    etcdFails: 'signal',
  },
  'make-mirror': {
    async start(run) {
      const { name, stage } = run
      const program = run.etcdctl(
        'make-mirror',
        `--prefix=${name}/`,
        `--dest-prefix=copy-${name}/`,
        stage.server.endpoint,
      )
      for (const key of ['first', 'second']) {
        // Nothing shows from outside that the count is due.
        if (key === 'second') await sleep(COUNT_INTERVAL_MS + 1000)
        await run.ask('put', `${name}/${key}`, 'value')
        await until(`the ${key} copy`, async () => (await run.ask('get', `copy-${name}/${key}`)) !== '')
      }
      return program
    },
    line: /^\d+\r?$/,
    stopped: SIGTERM,
  },
  'a continuous backup': {
    async start(run) {
      const directory = makeTempDir(run.scope)
      const program = run.etcdctl('snapshot', 'save', directory, '--every=1s')
      await until(
        'two snapshots',
        () => readdirSync(directory).filter((name) => name.endsWith('.db')).length >= 2,
      )
      return program
    },
    line: /^Snapshot saved at \S+\.db\r?$/,
    stopped: 1,
    etcdFails: 'work',
  },
  'exec-watch': {
    async start(run) {
      const { clientUrl } = await ServerProcess.start(run.scope, { flags: ['--enable-v2'] })
      for (const query of ['directory?dir=true', 'key?value=1', 'directory2?dir=true', 'key?value=2'])
        await (await fetch(`${clientUrl}/v2/keys/all/${query}`, { method: 'PUT' })).text()
      const directory = makeTempDir(run.scope)
      const words = [
        'exec-watch',
        '--after-index=1',
        '-r',
        '/all',
        '--',
        'sh',
        '-c',
        'touch "$0/$ETCD_WATCH_VALUE"',
        directory,
      ]
      const program = run.start([ours.etcdctl, `--endpoints=${clientUrl}`, ...words], { ETCDCTL_API: '2' })
      await until('the command', () => existsSync(join(directory, '2')))
      return program
    },
    line: /^Ignored dir \S+ change\r?$/,
    stopped: SIGTERM,
    etcdFails: 'work',
  },
  'a member': {
    async start(run) {
      const port = await reservePort(run.scope)
      const program = run.start([ours.etcd, ...(await memberFlags(run.scope, port))])
      await until('its health', () => isHealthy(port))
      return program
    },
    line: /ready to serve client/,
    stopped: SIGTERM,
    ignoresClose: true,
    etcdFails: 'work',
  },
  gateway: proxy('gateway'),
  'grpc-proxy': proxy('grpc-proxy'),
  'etcd-test-cluster': {
    async start(run) {
      const program = run.start([testCluster, '--members=1'], { TMPDIR: makeTempDir(run.scope) })
      const pid = await program.pid()
      for (let round = 0; round < 3; round++)
        await until('its health', async () => (await Promise.all(portsOf(pid).map(isHealthy))).includes(true))
      return program
    },
    line: /^\{"endpoints":.*\}\r?$/,
    stopped: 0,
    ignoresClose: true,
    etcdFails: 'work',
  },
}

function isHealthy(port: number): Promise<boolean> {
  return fetch(`http://127.0.0.1:${port}/health`, { signal: AbortSignal.timeout(5000) }).then(
    async (response) => (await response.text()).includes('"true"'),
    () => false,
  )
}

/** The ports on which a process listens. */
function portsOf(pid: number): number[] {
  const links = readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`)
    } catch {
      return [] // it has been closed
    }
  })
  return readFileSync(`/proc/${pid}/net/tcp`, 'latin1')
    .split('\n')
    .map((row) => row.trim().split(/\s+/))
    .filter((fields) => fields[3] === '0A' && links.includes(`socket:[${fields[9]}]`))
    .map((fields) => parseInt(fields[1]!.split(':')[1]!, 16))
}

const IN_CI = [
  'lease keep-alive, pipe, resume',
  'lock, terminal, signal',
  'a continuous backup, socket, resume',
  'a continuous backup, pipe, close',
  'etcd-test-cluster, terminal, signal',
]

for (const product of [ours, theirs])
  void describe(`${product.title} with a stuck reader`, { skip: product.skip }, () => {
    const scope = new ManualScope()
    after(() => scope.end())
    let stage: Stage
    before(async () => void (stage = await startStage(scope, product)))

    for (const [name, worker] of Object.entries(workers))
      for (const kind of KINDS) {
        const fails = product === theirs ? worker.etcdFails : undefined
        const isSlow = name === 'make-mirror' || name === 'elect' || product === theirs
        if (fails === 'work' || (isSlow && kind !== 'pipe' && kind !== 'terminal')) continue
        const add = (end: string, title: string, check: (program: Neighbour) => Promise<void>): void => {
          const isInCi = product === ours && IN_CI.includes(`${name}, ${kind}, ${end}`)
          void test(
            `${name} goes on with a stuck ${kind}, and ${title}`,
            tier('long', !isInCi),
            async (t) => {
              const program = await worker.start(new Run(t, stage, kind))
              assert.equal(await program.ask('look'), await program.initialState())
              await check(program)
            },
          )
        }
        add('resume', 'prints its line later', async (program) => {
          await program.ask('resume')
          await program.output.waitFor(worker.line, WAIT)
        })
        if (fails !== 'signal')
          add('signal', 'stops at SIGTERM', async (program) => {
            await program.signal('SIGTERM')
            assert.equal(await program.exit(), worker.stopped)
          })
        if (kind === 'pipe' && !worker.ignoresClose)
          add('close', 'dies once that is closed', async (program) => {
            await program.ask('close')
            assert.equal(await program.exit(), SIGPIPE)
          })
      }

    void test('lease keep-alive goes on with NODE_DEBUG and a stuck pipe', tier('long'), async (t) => {
      const run = new Run(t, stage, 'pipe')
      const id = (await run.ask('lease', 'grant', '60')).split(' ')[1]!
      const renewals = (): Promise<number> => run.metric('etcd_debugging_lease_renewed_total')
      const earlier = await renewals()
      const line = [product.etcdctl, `--endpoints=${stage.server.endpoint}`, 'lease', 'keep-alive', id]
      run.start(line, { NODE_DEBUG: 'net' })
      await until('a renewal', async () => (await renewals()) > earlier)
    })

    void test('lock gets its turn at a pipe that another process keeps full', tier('long'), async () => {
      // The reader counts its reads from the command's line to that of etcdctl. The pause lets `yes` fill the last page.
      const script = `{ yes & "$0" "$1" lock turns -- sh -c 'echo started; sleep 1; exit 3'; kill $!; } 2>&1 |
        { n=0; while [ $n -lt 40 ] && text=$(dd bs=4096 count=1 2>/dev/null); do
            case $text in *'exit status 3'*) exit 0 ;; *started*) n=1 ;; esac
            [ $n = 0 ] || n=$((n + 1)); sleep 0.1
          done; exit 1; }`
      for (let round = 0; round < 8; round++) {
        const words = ['-c', script, product.etcdctl, `--endpoints=${stage.server.endpoint}`]
        const shell = spawn('sh', words, { stdio: 'ignore' })
        assert.equal(await new Promise((resolve) => shell.on('exit', resolve)), 0)
      }
    })

    for (const kind of ['pipe', 'terminal'] as const) {
      const long = tier('long', product === theirs || kind === 'terminal')
      void test(`lease keep-alive waits with its last line for a stuck ${kind}`, tier('long'), async (t) => {
        const run = new Run(t, stage, kind)
        const id = (await run.ask('lease', 'grant', '12')).split(' ')[1]!
        const program = await run.renewing('lease', 'keep-alive', id)
        await run.ask('lease', 'revoke', id)
        // Longer than the next renewal and the last attempts of a command that has been interrupted.
        await sleep(7000)
        await program.ask('resume')
        await program.output.waitFor(/expired or revoked/, WAIT)
        assert.equal(await program.exit(), 0)
      })

      void test(`watch waits for a stuck ${kind}, and loses nothing`, long, async (t) => {
        const run = new Run(t, stage, kind)
        const program = run.etcdctl('watch', run.name, '--rev=1')
        // Together, they are more than a queue of status lines holds.
        const values = Array.from({ length: 12 }, (_, i) => `${i}-${'v'.repeat(100_000)}`)
        const encoded = (text: string): string => Buffer.from(text).toString('base64')
        for (const value of values) {
          const body = JSON.stringify({ key: encoded(run.name), value: encoded(value) })
          await (await fetch(`${stage.server.clientUrl}/v3/kv/put`, { method: 'POST', body })).text()
        }
        await program.ask('resume')
        await program.output.waitFor(/^11-v/, WAIT)
        const printed = program.output.lines.map((line) => line.trim()).filter((line) => /^\d+-v/.test(line))
        assert.ok(printed.join() === values.join())
      })

      void test(`elect -l waits for a stuck ${kind}, and then prints the leader`, tier('long'), async (t) => {
        const run = new Run(t, stage, kind)
        const program = run.etcdctl('elect', '-l', run.name)
        await run.ask('put', `${run.name}/1`, 'proposal')
        await program.ask('resume')
        await program.output.waitFor(/^proposal/, WAIT)
      })
    }
  })
