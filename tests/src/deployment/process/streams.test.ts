// Other processes share a program's standard streams, and with them their flags and terminal settings.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { ManualScope, eventually, makeTempDir, repositoryRoot, reservePort, tier } from '@etcd-ts/testkit'
import { runWell } from '../../ctl/run-tool.ts'
import { Neighbour, WAIT } from './neighbour.ts'
import {
  type Stage,
  memberFlags,
  ours,
  startStage,
  subjects,
  subjectsOf,
  testCluster,
  theirs,
  visit,
} from './subjects.ts'

const KINDS = ['pipe', 'foreign pipe', 'socket', 'terminal'] as const
const IN_CI = ['member, pipe', 'etcdctl watch -i, pipe', 'etcdctl lock, terminal']

for (const product of [ours, theirs]) {
  void describe(`the standard streams of ${product.title}`, { skip: product.skip }, () => {
    const scope = new ManualScope()
    after(() => scope.end())
    let stage: Stage
    before(async () => void (stage = await startStage(scope, product)))

    for (const subject of subjectsOf(product))
      for (const kind of KINDS)
        for (const mode of ['blocking', 'non-blocking'] as const) {
          // etcd's reads fail on an input that becomes non-blocking.
          const isChanged = product === ours || subject !== 'etcdctl watch -i'
          const isInCi = product === ours && mode === 'blocking' && IN_CI.includes(`${subject}, ${kind}`)
          void test(`${subject} leaves a ${mode} ${kind} as it is`, tier('long', !isInCi), async (t) => {
            const program = await subjects[subject](t, stage, { kind, mode })
            assert.equal(await program.ask('look'), await program.initialState(), 'while it runs')
            const changed = await program.ask(isChanged ? 'change' : 'look')
            await program.signal('SIGTERM')
            await program.exit()
            assert.equal(await program.ask('look'), changed, "a neighbour's change outlasts it")
          })
        }

    const commands = {
      'etcd --version': '"$0" --version',
      'etcdctl get': '"$1" --endpoints="$3" get key',
      'etcdctl with a refused connection': '! "$1" --endpoints="$4" --command-timeout=100ms get key',
      'etcdctl lock with a command': '"$1" --endpoints="$3" lock name true',
      'etcdutl snapshot restore':
        '"$1" --endpoints="$3" snapshot save "$5/db" && "$2" snapshot restore "$5/db" --data-dir="$5/data"',
    }
    for (const [name, script] of Object.entries(commands))
      for (const kind of KINDS)
        for (const mode of ['blocking', 'non-blocking'] as const)
          void test(`${name} leaves a ${mode} ${kind} as it was`, tier('long'), async (t) => {
            const { etcd, etcdctl, etcdutl } = product
            const places = [stage.server.endpoint, `127.0.0.1:${await reservePort(t)}`, makeTempDir(t)]
            const program = new Neighbour(t, ['sh', '-c', script, etcd, etcdctl, etcdutl, ...places], {
              kind,
              mode,
            })
            assert.equal(await program.exit(), 0, program.output.tail())
            const isKept = (await program.ask('look')) === (await program.initialState())
            // Node makes the standard streams of a child process blocking.
            assert.equal(isKept, !(product === ours && name.includes('lock') && mode === 'non-blocking'))
          })
  })
}

void describe('the standard streams', { skip: ours.skip }, () => {
  for (const kind of KINDS)
    void test(
      `a member serves and stops while nobody reads its ${kind}`,
      tier('long', kind !== 'socket'),
      async (t) => {
        const port = await reservePort(t)
        const program = new Neighbour(t, [ours.etcd, ...(await memberFlags(t, port))], { kind })
        await program.output.waitFor(/ready to serve client/, WAIT)
        const state = await program.ask('stall')
        await program.signal('SIGHUP') // which it logs
        await runWell(
          [ours.etcdctl],
          `--endpoints=127.0.0.1:${port}`,
          '--command-timeout=2m',
          'put',
          'k',
          'v',
        )
        await visit(port)
        assert.equal(await program.ask('look'), state)
        await program.signal('SIGTERM')
        assert.equal(await program.exit(), -15)
      },
    )

  void test('a pipe that a preload has made non-blocking is blocking again after the exit', async (t) => {
    const preload = join(makeTempDir(t), 'preload.cjs')
    writeFileSync(preload, "console.log('loaded')")
    const program = new Neighbour(t, [ours.etcdctl, 'version'], {
      env: { NODE_OPTIONS: `--require ${preload}` },
    })
    assert.equal(await program.exit(), 0)
    assert.equal(await program.ask('look'), await program.initialState())
  })

  void test('an input that pauses after a full chunk holds nothing up', tier('long'), async (t) => {
    const script = '{ head -c 65536 /dev/zero; cat; } | "$0" --members=1'
    const program = new Neighbour(t, ['sh', '-c', script, testCluster], { env: { TMPDIR: makeTempDir(t) } })
    await program.output.waitFor(/endpoints/, WAIT)
  })

  void test('a signal during a password prompt turns the echo on again', async (t) => {
    const line = [ours.etcdctl, `--endpoints=127.0.0.1:${await reservePort(t)}`, '--user=root', 'get', 'key']
    const program = new Neighbour(t, line, { kind: 'terminal' })
    const initial = await program.initialState()
    await eventually(
      'the prompt',
      WAIT.timeoutMs,
      async () => (await program.ask('look')) !== initial || undefined,
    )
    await program.signal('SIGTERM')
    assert.equal(await program.exit(), -15)
    assert.equal(await program.ask('look'), initial)
  })

  void test("an embedded member leaves its host's signals and streams alone", async (t) => {
    const host = `
      const assert = require('node:assert/strict')
      const { readFileSync } = require('node:fs')
      const streams = () => ['stdin', 'stdout', 'stderr'].map((name) => Object.getOwnPropertyDescriptor(process, name))
      const state = () => ({
        streams: streams(),
        flags: [0, 1].map((fd) => /^flags.*/m.exec(readFileSync('/proc/self/fdinfo/' + fd, 'latin1'))[0]),
        signals: readFileSync('/proc/self/status', 'latin1').match(/^Sig[BIC].*/gm),
        listeners: process.eventNames().filter((name) => /^SIG/.test(String(name))),
        exit: process.reallyExit,
      })
      const original = state()
      require(process.argv[1]).startMember({ dataDir: process.argv[2] }).then(async (member) => {
        await member.client().put('key', 'value')
        assert.deepEqual(state(), original)
        await member.close()
        assert.deepEqual(state(), original)
      })`
    // Standard error gets a pipe of its own: in any program, Node creates that stream whenever a socket closes.
    const script = 'exec 3>&1; { "$@" 2>&1 >&3; echo "status $?"; } | cat'
    const embedded = join(repositoryRoot, 'bin', 'embedded.js')
    const program = new Neighbour(t, [
      'sh',
      '-c',
      script,
      'sh',
      process.execPath,
      '-e',
      host,
      embedded,
      makeTempDir(t),
    ])
    assert.equal(await program.output.waitFor(/^status/, WAIT), 'status 0', program.output.tail(60))
  })
})
