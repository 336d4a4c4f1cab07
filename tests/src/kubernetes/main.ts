// `npm run test:kubernetes`: a real kube-apiserver keeps working while its etcd members are replaced by etcd-ts and back, as
// docs/operations/kubernetes.md describes it. It is not part of `npm test`, because Debian has no package of kube-apiserver.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import {
  type ClusterMember,
  type ClusterOptions,
  ClusterProcess,
  type ServerProgram,
  count,
  eventually,
  findEtcd,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  ourUtlCommand,
  reservePort,
} from '@etcd-ts/testkit'
import { ApiServer, WAIT_MS } from './api-server.ts'
import { type ControlPlane, generateControlPlane } from './kubeadm.ts'
import { ObjectLoad, listObjects } from './object-load.ts'

const RESOURCES = ['configmaps', 'secrets'] as const
const WRITES_PER_STEP = count({ ci: 100, local: 100 })
const IDENTITY_FLAG = /^--(name|data-dir|initial-cluster|initial-advertise-peer-urls)=/

const run = ([program, ...words]: readonly string[]) => promisify(execFile)(program!, words)

/** A member with the flags of kubeadm's static pod, which the test treats as the kubelet would. */
class Pod {
  readonly member: ClusterMember
  readonly #probes: readonly string[]

  private constructor(member: ClusterMember, probes: readonly string[]) {
    this.member = member
    this.#probes = probes
  }

  static async of(t: TestContext, member: ClusterMember, plane: ControlPlane): Promise<Pod> {
    const url = `http://127.0.0.1:${await reservePort(t)}`
    member.server.flags = [...plane.etcdFlags, `--listen-metrics-urls=${url}`]
    return new Pod(
      member,
      plane.probes.map((path) => url + path),
    )
  }

  /** Starts the member, and waits until its probes succeed. */
  async start(program: ServerProgram = this.member.program): Promise<void> {
    this.member.server.program = program
    await this.member.start(WAIT_MS)
    await this.ready()
  }

  async ready(): Promise<void> {
    for (const url of this.#probes) {
      // etcd reports that it is ready before it opens this port.
      const isOk = async () => (await fetch(url).catch(() => undefined))?.ok || undefined
      await eventually(url, WAIT_MS, isOk)
    }
  }
}

/** The API server attaches a lease to each Event. */
async function assertEventExpires(server: ApiServer): Promise<void> {
  const path = '/api/v1/namespaces/default/events'
  const event = { metadata: { name: 'brief' }, involvedObject: { namespace: 'default' } }
  const { status, body } = await server.send('POST', path, event)
  assert.equal(status, 201, body)
  const isGone = async () => (await server.send('GET', `${path}/brief`)).status === 404 || undefined
  await eventually('the expiry of an Event', WAIT_MS, isGone)
}

/** Waits until a counter of the API server has grown. */
async function assertGrows(server: ApiServer, metric: RegExp): Promise<void> {
  const before = await server.metric(metric)
  await eventually(metric.source, WAIT_MS, async () => (await server.metric(metric)) > before || undefined)
}

/** @returns the file, and the revision in it */
async function saveSnapshot(t: TestContext, member: ClusterMember, { etcdClient }: ControlPlane) {
  const file = join(makeTempDir(t, 'backup'), 'backup.db')
  const tls = [
    `--cacert=${etcdClient.caFile}`,
    `--cert=${etcdClient.certFile}`,
    `--key=${etcdClient.keyFile}`,
  ]
  const connection = [`--endpoints=${member.server.clientUrl}`, '--dial-timeout=60s', ...tls]
  await run([...ourCtlCommand(), ...connection, 'snapshot', 'save', file])
  const { stdout } = await run([...ourUtlCommand(), 'snapshot', 'status', file, '--write-out=json'])
  return { file, revision: (JSON.parse(stdout) as { revision: number }).revision }
}

/** Restores a snapshot to one etcd-ts member, and starts an API server on it. */
async function restore(t: TestContext, file: string, plane: ControlPlane): Promise<ApiServer> {
  const cluster = await ClusterProcess.create(t, { size: 1, tls: plane.etcdClient })
  const member = cluster.members[0]!
  const identity = member.server.arguments().filter((flag) => IDENTITY_FLAG.test(flag))
  await run([...ourUtlCommand(), 'snapshot', 'restore', file, ...identity])
  await (await Pod.of(t, member, plane)).start()
  return ApiServer.start(t, plane.pki, [member.server.clientUrl])
}

/** Starts a cluster, an API server on it, and the load. */
async function startUnderLoad(t: TestContext, options: ClusterOptions) {
  const plane = generateControlPlane(t)
  const cluster = await ClusterProcess.create(t, { ...options, tls: plane.etcdClient })
  const pods = await Promise.all(cluster.members.map((member) => Pod.of(t, member, plane)))
  await Promise.all(pods.map((pod) => pod.start()))
  const urls = cluster.members.map((member) => member.server.clientUrl)
  const server = await ApiServer.start(t, plane.pki, urls)
  const loads = RESOURCES.map((resource) => new ObjectLoad(server, resource))

  const progress = async (step: string): Promise<void> => {
    await Promise.all(loads.map((load) => load.progress(WRITES_PER_STEP)))
    console.log(step)
  }
  const stopAndCheck = async (): Promise<void> => {
    await Promise.all(loads.map((load) => load.stopAndCheck()))
    await server.kill()
    const { revision, compactRevision } = await cluster.assertEqualHashes()
    for (const { resource, acknowledged, uncertain } of loads) {
      t.diagnostic(`${resource}: ${acknowledged.size} writes acknowledged, ${uncertain.size} failed`)
    }
    t.diagnostic(`equal hashes at revision ${revision}, compacted to ${compactRevision}`)
  }
  await progress('the API server runs')
  return { plane, cluster, pods, server, loads, progress, stopAndCheck }
}

// Earlier releases of etcd lack flags that kubeadm passes.
for (const release of ['3.7', '3.6'] as const) {
  void test(`kube-apiserver moves from etcd ${release} to etcd-ts and back`, async (t) => {
    const etcd = findEtcd(release)?.server
    assert.ok(etcd, `etcd ${release} is missing. \`.ci/run\` builds it from tests/etcd-${release}, with Go`)
    const { cluster, pods, progress, stopAndCheck } = await startUnderLoad(t, { program: etcd })

    for (const pod of pods) {
      await pod.member.stop()
      await pod.start(ourServer())
      await cluster.moveLeader(pod.member)
      await progress(`${pod.member.name} runs etcd-ts, and leads`)
    }

    const leader = await cluster.leader()
    await leader.kill()
    await progress('the leader was killed')
    await pods.find((pod) => pod.member === leader)!.start()

    for (const pod of pods) {
      await pod.member.stop()
      const { dataDir } = pod.member.server
      await run([...ourUtlCommand(), 'migrate', `--data-dir=${dataDir}`, `--target-version=${release}`])
      await pod.start(etcd)
      await progress(`${pod.member.name} runs etcd again`)
    }
    await stopAndCheck()
  })
}

void test('kube-apiserver runs on a new etcd-ts cluster, which grows and is restored', async (t) => {
  const { plane, cluster, server, loads, progress, stopAndCheck } = await startUnderLoad(t, { size: 1 })
  await assertEventExpires(server)
  await assertGrows(server, /^apiserver_watch_cache_consistent_read_total.*fallback="false".*success="true"/)
  const backup = await saveSnapshot(t, cluster.members[0]!, plane)

  // What `kubeadm join --control-plane` asks of the cluster.
  const joiner = await Pod.of(t, await cluster.announce({ learner: true }), plane)
  await joiner.member.start(WAIT_MS)
  await cluster.promote(joiner.member)
  await joiner.ready() // a learner is not
  await progress('a learner joined and was promoted')
  await stopAndCheck()

  await cluster.kill()
  const restored = await restore(t, backup.file, plane)
  for (const load of loads) {
    assert.deepEqual(await listObjects(restored, load.resource), load.objectsAt(backup.revision))
  }
})
