// Every write to /dev/full fails, as on a full disk, or on a terminal after its user has logged out.
import assert from 'node:assert/strict'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { type Scope, eventually, makeTempDir, tier } from '@etcd-ts/testkit'
import { runWell } from '../../ctl/run-tool.ts'
import { Neighbour, WAIT } from './neighbour.ts'
import { type Stage, ours, startStage, theirs } from './subjects.ts'

function etcdctl(scope: Scope, { product, server }: Stage, redirect: string, words: string[]): Neighbour {
  const line = [product.etcdctl, `--endpoints=${server.endpoint}`, ...words]
  return new Neighbour(scope, ['sh', '-c', `exec "$@" ${redirect}`, 'sh', ...line])
}

/** By the second renewal of its lease, a command has tried to print. */
async function secondRenewal({ server }: Stage): Promise<void> {
  await eventually('two renewals', WAIT.timeoutMs, async () => {
    const page = await (await fetch(`${server.clientUrl}/metrics`)).text()
    return Number(/^etcd_debugging_lease_renewed_total (\d+)/m.exec(page)![1]) >= 2
  })
}

for (const product of [ours, theirs]) {
  void describe(
    `etcdctl of ${product.title} with output that cannot be written`,
    { skip: product.skip },
    () => {
      void test('lease keep-alive goes on renewing', tier('long'), async (t) => {
        const stage = await startStage(t, product)
        const granted = await runWell(
          [product.etcdctl],
          `--endpoints=${stage.server.endpoint}`,
          'lease',
          'grant',
          '20',
        )
        const program = etcdctl(t, stage, '>/dev/full', ['lease', 'keep-alive', granted.split(' ')[1]!])
        await secondRenewal(stage)
        await program.signal('SIGTERM')
        assert.equal(await program.exit(), -15)
      })

      for (const words of [
        ['lock', 'name'],
        ['elect', 'name', 'proposal'],
      ])
        void test(`${words[0]} keeps its key until it is stopped`, tier('long'), async (t) => {
          const stage = await startStage(t, product)
          const program = etcdctl(t, stage, '>/dev/full', words)
          await secondRenewal(stage)
          await program.signal('SIGTERM')
          assert.equal(await program.exit(), product === ours ? 1 : 0)
        })

      void test(
        'watch runs its command, also after a lost warning',
        tier('long', product === theirs),
        async (t) => {
          const file = join(makeTempDir(t), 'ran')
          const stage = await startStage(t, product)
          const program = etcdctl(t, stage, '>/dev/full 2>&1', ['watch', '-i'])
          await program.pid()
          await program.ask(`type watch`)
          await program.ask(`type watch key --rev=1 -- touch ${file}`)
          await eventually('the command', WAIT.timeoutMs, async () => existsSync(file))
        },
      )

      void test('get fails, unlike in etcd', tier('long', product === theirs), async (t) => {
        const program = etcdctl(t, await startStage(t, product), '>/dev/full', ['get', 'key'])
        assert.equal(await program.exit(), product === ours ? 1 : 0)
      })
    },
  )
}

void test('a backup counts although it cannot say so', { skip: ours.skip, ...tier('long') }, async (t) => {
  const directory = makeTempDir(t)
  const program = etcdctl(t, await startStage(t, ours), '>/dev/full', [
    'snapshot',
    'save',
    directory,
    '--every=1s',
  ])
  const saved = new Set<string>()
  await eventually('two snapshots', WAIT.timeoutMs, async () => {
    for (const name of readdirSync(directory)) if (name.endsWith('.db')) saved.add(name)
    return saved.size >= 2
  })
  await program.signal('SIGTERM')
  assert.equal(await program.exit(), 1)
  assert.match(program.output.lines.join('\n'), /the output is incomplete/)
  assert.doesNotMatch(program.output.lines.join('\n'), /the backup failed/)
})
