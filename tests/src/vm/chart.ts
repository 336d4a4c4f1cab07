// `npm run test:vm -- chart`: docs/operations/helm.md under a real kubelet. The control plane runs on the host, at full speed.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Etcd, EtcdError } from '@etcd-ts/client'
import { freeAfter, repositoryRoot } from '@etcd-ts/testkit'
import type { ApiServer } from '../kubernetes/api-server.ts'
import {
  CHART,
  PASSWORD,
  createSecrets,
  run,
  startComponent,
  startControlPlane,
} from '../kubernetes/chart-release.ts'
import { Guest, HOST_ADDRESS, manual } from './guest.ts'
import { ImageArchive } from './images.ts'
import { NODE_ADDRESS, PRINT_LOGS, START_CONTAINERD, nodeFiles, retry, stepsOf } from './kubernetes-node.ts'

const INSTALL = manual('helm: Helm chart')
const IMAGE = /docker push (\S+)/.exec(INSTALL)![1]!
const KUBELET_PORT = 10250
const MEMORY_BYTES = 256 * 2 ** 20
const VOLUMES = ['a', 'b', 'c', 'd']
const WRITES_PER_STEP = 3
const WRITE_PAUSE_MS = 2000
const VALUES = [
  'tls.secretName=etcd-tls,auth.secretName=root,antiAffinity=preferred',
  `resources.limits.memory=${MEMORY_BYTES}`,
  // Three members share one emulated CPU.
  'extraArgs={--heartbeat-interval=500,--election-timeout=5000,--bcrypt-cost=4}',
].join()

/** Starts a node with the kubelet, kube-proxy, CoreDNS and local volumes. */
async function startNode(guest: Guest, api: ApiServer): Promise<void> {
  // The API server connects to the name and port that the kubelet reports, so both must be those of the forwarded port.
  const port = guest.ports.get(KUBELET_PORT)
  const flags = '--kubeconfig=/mnt/kubeconfig --hostname-override=localhost'
  const config = {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    port,
    cgroupDriver: 'systemd',
    clusterDNS: [NODE_ADDRESS],
    clusterDomain: 'cluster.local',
    authentication: { anonymous: { enabled: true } },
    authorization: { mode: 'AlwaysAllow' },
  }
  await guest.run(`${START_CONTAINERD}
    iptables -t nat -A PREROUTING -p tcp --dport ${KUBELET_PORT} -j REDIRECT --to-ports ${port}
    mkdir /srv/{${VOLUMES.join()}}
    echo '${JSON.stringify(config)}' > /etc/kubelet.json
    echo '. {
      kubernetes cluster.local in-addr.arpa {
        kubeconfig /mnt/kubeconfig test
      }
    }' > /etc/Corefile
    systemd-run --unit=kubelet -p Restart=always kubelet ${flags} --config=/etc/kubelet.json --node-ip=${NODE_ADDRESS}
    systemd-run --unit=kube-proxy kube-proxy ${flags}
    systemd-run --unit=coredns coredns -conf /etc/Corefile`)
  const anyNode = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] }
  for (const name of VOLUMES)
    await api.json('POST', '/api/v1/persistentvolumes', {
      metadata: { name },
      spec: {
        accessModes: ['ReadWriteOnce'],
        capacity: { storage: '8Gi' },
        local: { path: `/srv/${name}` },
        nodeAffinity: { required: { nodeSelectorTerms: [anyNode] } },
      },
    })
}

async function startGuest(t: TestContext, api: ApiServer): Promise<Guest> {
  const images = new ImageArchive(t)
  images.addOurs([IMAGE, IMAGE.replace(/:.*/, ':next')])
  const files = await nodeFiles(t, images, ['kubelet', 'kube-proxy', 'coredns'])
  writeFileSync(
    join(files, 'kubeconfig'),
    readFileSync(api.kubeconfig, 'utf8').replace('127.0.0.1', HOST_ADDRESS),
  )
  return Guest.start(t, {
    files,
    ports: [KUBELET_PORT, 2379],
    hostPorts: [api.port],
    cpus: 1,
    memoryMib: 3072,
    hasVirtualClock: true,
  })
}

/** Writes new keys through the Service until the test ends. */
class Writer {
  readonly acknowledged: string[] = []
  readonly errors: string[] = []

  start(t: TestContext, guest: Guest, pki: string): void {
    const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((file) => readFileSync(join(pki, file)))
    const etcd = new Etcd({
      endpoints: [`https://127.0.0.1:${guest.ports.get(2379)}`],
      tls: { ca, cert, key, serverName: 'etcd.default.svc.cluster.local' },
      credentials: { username: 'root', password: PASSWORD },
      dialTimeoutMs: 60_000,
    })
    const stop = new AbortController()
    const writing = this.#write(etcd, stop.signal)
    freeAfter(t, async () => {
      stop.abort()
      await etcd.close()
      await writing
    })
  }

  async #write(etcd: Etcd, signal: AbortSignal): Promise<void> {
    for (let i = 0; !signal.aborted; i++) {
      try {
        await etcd.put(`key-${i}`, 'value', { timeoutMs: 60_000 })
        this.acknowledged.push(`key-${i}`)
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error
        this.errors.push(error.message)
      }
      await sleep(WRITE_PAUSE_MS)
    }
  }
}

void test('the chart under a kubelet', async (t) => {
  const { api, pki, env, helm, kubectl } = await startControlPlane(t)
  // The node's heartbeats follow the guest's slow clock.
  startComponent(
    t,
    api,
    'kube-controller-manager',
    '--node-monitor-grace-period=1h',
    `--flex-volume-plugin-dir=${env.HOME}/plugins`,
  )
  startComponent(t, api, 'kube-scheduler')
  await createSecrets(api, pki)
  const guest = await startGuest(t, api)
  const step = stepsOf(t, async () => (await kubectl('get', 'pods,events')) + (await guest.run(PRINT_LOGS)))
  const writer = new Writer()
  const inPod = (pod: string, script: string) => kubectl('exec', pod, '--', 'sh', '-ec', script)
  const etcdctl = (pod: string, words: string) => inPod(pod, `exec etcdctl --command-timeout=60s ${words}`)
  const containers = (field: string) =>
    kubectl('get', 'pods', `--output=jsonpath={.items[*].status.containerStatuses[0].${field}}`)
  const uidOf = (pod: string) => kubectl('get', `pod/${pod}`, '--output=jsonpath={.metadata.uid}')
  const replace = async (pod: string, ...others: string[]): Promise<void> => {
    const before = await uidOf(pod)
    await kubectl('delete', '--wait=false', ...others, `pod/${pod}`)
    await retry(async () => assert.notEqual(await uidOf(pod), before))
  }
  /** All pods must become ready without a restart, writes must go on, and `pod` must have every acknowledged one. */
  const check = async (pod: string): Promise<void> => {
    await retry(async () => assert.equal(await containers('ready'), 'true true true'))
    const goal = writer.acknowledged.length + WRITES_PER_STEP
    await retry(() => assert.ok(writer.acknowledged.length >= goal, writer.errors.at(-1)))
    const expected = [...writer.acknowledged]
    const keys = new Set((await etcdctl(pod, 'get --prefix --keys-only key-')).split('\n'))
    assert.deepEqual(
      expected.filter((key) => !keys.has(key)),
      [],
    )
    assert.equal(await containers('restartCount'), '0 0 0')
  }

  await step('the node becomes ready', async () => {
    await startNode(guest, api)
    await retry(() => kubectl('wait', '--for=condition=Ready', 'node/localhost'))
  })
  await step('helm install', async () => {
    const prelude = `cd "$0"; docker() { :; }; helm() { command helm "$@" --timeout=15m --set '${VALUES}'; }`
    await run(['bash', '--norc', '-ec', `${prelude}\n${INSTALL}`, repositoryRoot], env)
  })
  await step('a client writes through the Service', async () => {
    await kubectl('patch', 'service/etcd', `--patch={"spec":{"externalIPs":["${NODE_ADDRESS}"]}}`)
    writer.start(t, guest, pki)
    await check('etcd-0')
  })
  await step('the security context, the memory limit and authentication are in force', async () => {
    const state = await inPod('etcd-0', 'cat /proc/1/status /proc/1/mounts /sys/fs/cgroup/memory.max')
    const lines = [
      'Uid:\t1000\t.*',
      'CapBnd:\t0+',
      'NoNewPrivs:\t1',
      'Seccomp:\t2',
      'overlay / overlay ro,.*',
      MEMORY_BYTES,
    ]
    for (const line of lines) assert.match(state, new RegExp(`^${line}$`, 'm'))
    await assert.rejects(
      inPod('etcd-0', 'unset ETCDCTL_USER ETCDCTL_PASSWORD; etcdctl --command-timeout=60s get key-0'),
      /user name is empty/,
    )
  })
  await step('a rolling upgrade', async () => {
    await helm('upgrade', 'etcd', CHART, '--reuse-values', '--set=image.tag=next', '--wait', '--timeout=15m')
    assert.match(
      await kubectl('get', 'pods', '--output=jsonpath={.items[*].spec.containers[0].image}'),
      /^(\S+:next ?){3}$/,
    )
    await check('etcd-2')
  })
  await step('a deleted pod', async () => {
    await replace('etcd-0')
    await check('etcd-0')
  })
  await step('a lost volume', async () => {
    const before = await etcdctl('etcd-0', 'member list')
    await replace('etcd-1', 'pvc/data-etcd-1')
    await check('etcd-1')
    const after = await etcdctl('etcd-0', 'member list')
    assert.match(after, /^(.*, started, .*, false\n){3}$/)
    assert.notEqual(after, before)
  })
  t.diagnostic(`${writer.acknowledged.length} writes acknowledged, ${writer.errors.length} failed`)
  for (const message of new Set(writer.errors)) t.diagnostic(message)
})
