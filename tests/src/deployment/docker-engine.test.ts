// @tier long
// The Dockerfile, compose.yaml and the manual's container commands, on a real Docker engine.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, afterEach, before, suite, test } from 'node:test'
import { ManualScope, eventually, repositoryRoot, skipWithout } from '@etcd-ts/testkit'
import { DockerEngine, missingForDocker } from './docker-engine.ts'

const WAIT_MS = 60_000
const READY = /ready to serve client requests/
const MANUAL = 'docs/operations/running.md'

/** The first command in a file that starts with `start`. */
function commandIn(file: string, start: string): string {
  return new RegExp(`${start}[^\`\n]*`).exec(readFileSync(join(repositoryRoot, file), 'utf8'))![0]
}

const missing = missingForDocker()
const options = { skip: skipWithout(missing === undefined, missing ?? '') }

void suite('on a Docker engine', options, () => {
  const scope = new ManualScope()
  let docker: DockerEngine
  const succeeds = (command: string): Promise<string> =>
    eventually(command, WAIT_MS, () => docker.output(command).catch(() => undefined))

  /** A member that takes longer than two seconds is killed, and exits with 137. */
  async function stop(container: string): Promise<void> {
    assert.equal(await docker.output(`docker wait $(docker stop -t 2 ${container})`), '0')
  }

  before(async () => {
    docker = await DockerEngine.start(scope)
    await docker.until(commandIn(MANUAL, 'docker build'), /Successfully tagged/)
  })
  afterEach(() => docker.run('docker rm -f $(docker ps -aq); docker volume rm etcd-data'))
  after(() => scope.end())

  void test('the image keeps its data, has its tools, and is healthy while it has a quorum', async () => {
    const last = '$(docker ps -lq)'
    await docker.until(commandIn(MANUAL, 'docker run'), READY)
    await docker.output('etcdctl put greeting hello')
    await stop(last)
    await docker.until(
      commandIn(MANUAL, 'docker run').replace(
        'run',
        'run --health-interval=1s --health-start-period=1ms --health-retries=1',
      ),
      READY,
    )
    const exec = (command: string): Promise<string> => docker.output(`docker exec ${last} ${command}`)
    const becomes = (health: string): Promise<string> => succeeds(`docker ps | grep -F '(${health})'`)
    assert.equal(await exec('etcdctl get greeting'), 'greeting\nhello')
    assert.equal(await exec('whoami'), 'node')
    assert.match(await docker.output('curl -s http://localhost:2379/ui/'), /<script/)
    await exec('etcdctl snapshot save backup.db')
    await exec('etcdutl snapshot status backup.db')
    for (const words of ['user add root:secret', 'user grant-role root root', 'auth enable'])
      await exec(`etcdctl ${words}`)
    await docker.output(`docker restart ${last}`)
    await becomes('healthy')
    await exec('etcdctl --user=root:secret member add absent --peer-urls=http://127.0.0.1:22380')
    await becomes('unhealthy')
    await stop(last)
  })

  for (const { name, command } of [
    { name: 'variables', command: commandIn(MANUAL, 'docker run -e') },
    {
      name: 'flags',
      command:
        'docker run -p 127.0.0.1:2379:2379 etcd-ts etcd --listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://127.0.0.1:2379',
    },
  ])
    void test(`${name} override the image's defaults`, async () => {
      await docker.until(command, READY)
      assert.match(await docker.output('etcdctl member list'), /127\.0\.0\.1:2379/)
    })

  void test('a member stops while it waits for its volume', async () => {
    await docker.until('docker run -v etcd-data:/var/lib/etcd etcd-ts', READY)
    await docker.until(
      'docker run --name second -v etcd-data:/var/lib/etcd etcd-ts',
      /waiting for it to exit/,
    )
    await stop('second')
  })

  void test('compose.yaml serves its host, and a stopped member is reported', async () => {
    const inFirst = 'docker compose exec -T etcd-node1'
    const endpoints = '--endpoints=http://127.0.0.1:2379,http://127.0.0.1:22379,http://127.0.0.1:32379'
    await docker.until(commandIn('docs/tutorial/guide.en.md', 'docker compose up'), READY)
    await succeeds(`etcdctl ${endpoints} endpoint health`)
    assert.equal(await docker.output(`ETCDCTL_API=2 etcdctl ${endpoints} set /key value`), 'value')
    const status = await docker.output(
      commandIn('compose.yaml', 'docker compose exec').replace('exec', 'exec -T'),
    )
    assert.equal(new Set(status.match(/\b[\da-f]{15,16}\b/g)).size, 3)
    for (const doctor of [`${inFirst} etcdctl doctor`, `etcdctl ${endpoints} doctor`]) {
      const { code, stdout } = await docker.run(doctor)
      // A busy machine may earn a warning.
      assert.ok(code === 0 || code === 6, stdout)
    }

    await stop('$(docker compose ps -q etcd-node3)')
    assert.match(
      (await docker.run(`${inFirst} etcdctl endpoint health --cluster`)).stderr,
      /etcd-node3:2379 is unhealthy/,
    )
    assert.match(
      (await docker.run(`${inFirst} env ETCDCTL_API=2 etcdctl cluster-health`)).stdout,
      /cluster is degraded/,
    )
    await docker.output('docker compose start etcd-node3')
    await succeeds(`${inFirst} etcdctl endpoint health --cluster`)
    for (const i of [1, 2, 3]) await stop(`$(docker compose ps -q etcd-node${i})`)
  })
})
