// `npm run test:chart`: Helm installs the chart on a real API server with real controllers, and `PodRunner` runs the pods.
// ETCD_TS_TRACE=1 prints the last lines of each container.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { existsSync, readFileSync, readdirSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import {
  ServerProcess,
  eventually,
  findProgram,
  freeAfter,
  makeTempDir,
  ourUtlCommand,
  repositoryRoot,
} from '@etcd-ts/testkit'
import { parse, parseAllDocuments } from 'yaml'
import { HostProgram, missingForHosts } from '../deployment/three-hosts.ts'
import { ApiServer, WAIT_MS } from './api-server.ts'
import { generateControlPlane } from './kubeadm.ts'
import { CORE, PodRunner, type Resource } from './pod-runner.ts'

const CHART = join(repositoryRoot, 'charts', 'etcd-ts')
const BATCH = '/apis/batch/v1/namespaces/default'
const SECURE = 'tls.issuerRef.name=ca,auth.secretName=root,backup.claimName=backups'
/** Another certificate of the same CA. */
const CLIENT = 'apiserver-kubelet-client'
const VARIANTS = [
  'replicaCount=3',
  SECURE,
  'replicaCount=1,tls.secretName=own,tls.clientCertAuth=false,clusterDomain=example.test,backup.claimName=backups',
  'monitoring.serviceMonitor=true,monitoring.alerts=true,monitoring.labels.release=prometheus,auth.secretName=root',
  'antiAffinity=preferred,nodeSelector.disk=ssd,tolerations[0].operator=Exists,priorityClassName=high,podAnnotations.a=b',
  'image.tag=next,imagePullSecrets[0].name=pull,persistence.storageClass=fast,extraArgs={--log-level=warn}',
]
const CUSTOM_KINDS = {
  Certificate: 'cert-manager.io',
  ServiceMonitor: 'monitoring.coreos.com',
  PrometheusRule: 'monitoring.coreos.com',
}

async function run([program, ...words]: readonly string[], env = {}): Promise<string> {
  return (await promisify(execFile)(program!, words, { env: { PATH: process.env['PATH'], ...env } })).stdout
}

const until = (what: string, holds: () => Promise<boolean>) =>
  eventually(what, WAIT_MS, async () => (await holds()) || undefined)

async function startControlPlane(t: TestContext) {
  for (const name of ['helm', 'kubeadm', 'kube-apiserver', 'kube-controller-manager', 'openssl', 'curl'])
    assert.ok(findProgram(name), `${name} is not on PATH; see docs/operations/helm.md`)
  const plane = generateControlPlane(t)
  const store = await ServerProcess.create(t)
  await store.start(WAIT_MS)
  const api = await ApiServer.start(t, plane.pki, [store.clientUrl])
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
  await api.json('PATCH', CORE, { metadata: { labels } })
  for (const [kind, group] of Object.entries(CUSTOM_KINDS)) {
    const plural = `${kind.toLowerCase()}s`
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
    const versions = [{ name: 'v1', served: true, storage: true, schema }]
    await api.json('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
    })
  }
  const env = { KUBECONFIG: api.kubeconfig, HOME: makeTempDir(t, 'helm') }
  return {
    api,
    pki: plane.pki,
    helm: (...words: string[]) => run(['helm', ...words, '--namespace=default'], env),
  }
}

function startControllers(t: TestContext, { kubeconfig }: ApiServer): void {
  const controllers = 'statefulset,job,garbagecollector,pvc-protection,serviceaccount,disruption'
  const flags = [
    `--kubeconfig=${kubeconfig}`,
    `--controllers=${controllers}`,
    '--leader-elect=false',
    '--secure-port=0',
  ]
  const program = new HostProgram(
    spawn('kube-controller-manager', flags, { env: { PATH: process.env['PATH'] } }),
  )
  freeAfter(t, () => program.kill())
}

/** Does what cert-manager would do with the rendered Certificate. */
async function issueCertificate(api: ApiServer, pki: string, manifest: string): Promise<void> {
  const { secretName, dnsNames } = (parse(manifest) as Resource<{ secretName: string; dnsNames: string[] }>)
    .spec
  await run([
    ...'openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /O=test'.split(' '),
    ...Object.entries({ CA: 'ca.crt', CAkey: 'ca.key', out: 'tls.crt', keyout: 'tls.key' }).map(
      ([flag, file]) => `-${flag}=${join(pki, file)}`,
    ),
    `-addext=subjectAltName=${dnsNames.map((name) => `DNS:${name}`).join()}`,
    '-addext=basicConstraints=CA:FALSE',
  ])
  const files = ['ca.crt', 'tls.crt', 'tls.key', `${CLIENT}.crt`, `${CLIENT}.key`].map(
    (file) => [file, readFileSync(join(pki, file), 'base64')] as const,
  )
  await api.json('POST', `${CORE}/secrets`, {
    metadata: { name: secretName },
    data: Object.fromEntries(files),
  })
}

void test('every variant passes helm lint and the strict validation of the API server', async (t) => {
  const { api, helm } = await startControlPlane(t)
  for (const values of VARIANTS) {
    await helm('lint', '--strict', CHART, `--set=${values}`)
    for (const document of parseAllDocuments(
      await helm('template', 'n'.repeat(53), CHART, `--set=${values}`),
    )) {
      const object = document.toJS() as { apiVersion: string; kind: string }
      const base = object.apiVersion === 'v1' ? CORE : `/apis/${object.apiVersion}/namespaces/default`
      await api.json(
        'POST',
        `${base}/${object.kind.toLowerCase()}s?dryRun=All&fieldValidation=Strict`,
        object,
      )
    }
  }
  for (const values of ['replicaCount=0', 'replicas=3', 'tls.enabled=true'])
    await assert.rejects(helm('template', CHART, `--set=${values}`), /schema/)
})

void test('a release keeps its data through scaling, upgrades and a lost volume', async (t) => {
  assert.equal(missingForHosts(), undefined)
  const { api, pki, helm } = await startControlPlane(t)
  startControllers(t, api)
  const pods = new PodRunner(t, api)
  const etcdctl = (pod: string, ...words: string[]) =>
    pods.exec(pod, 'etcdctl', '--command-timeout=30s', ...words)
  const upgrade = (values: string, release = 'etcd') =>
    helm('upgrade', '--install', '--reuse-values', '--timeout=2m', release, CHART, `--set=${values}`)
  const uidOf = async (pod: string) => (await api.json<Resource>('GET', `${CORE}/pods/${pod}`)).metadata.uid
  const rolledOut = (name: string, size: number) =>
    until(`${size} ready pods`, async () => {
      const path = `/apis/apps/v1/namespaces/default/statefulsets/${name}`
      const { metadata, status } = await api.json<Record<'metadata' | 'status', Record<string, number>>>(
        'GET',
        path,
      )
      return (
        status['observedGeneration'] === metadata['generation'] &&
        ['replicas', 'readyReplicas', 'updatedReplicas'].every((key) => status[key] === size)
      )
    })
  let steps = 0
  /** The cluster must have exactly `size` members, all voters, and the key that each step has written. */
  const check = async (step: string, size: number): Promise<void> => {
    await rolledOut('etcd', size)
    assert.match(
      `${await etcdctl('etcd-0', 'member', 'list')}\n`,
      new RegExp(`^(.*, started, .*, false\n){${size}}$`),
    )
    await etcdctl(`etcd-${size - 1}`, 'put', `step/${++steps}`, step)
    assert.equal((await etcdctl('etcd-0', 'get', '--prefix', 'step/')).match(/^step\//gm)?.length, steps)
    console.log(step)
  }

  await issueCertificate(
    api,
    pki,
    await helm('template', 'etcd', CHART, `--set=${SECURE}`, '--show-only=templates/certificate.yaml'),
  )
  await api.json('POST', `${CORE}/secrets`, {
    metadata: { name: 'root' },
    stringData: { password: 'a: $(secret)' },
  })
  await upgrade(SECURE)
  await check('installed', 3)
  assert.match(await etcdctl('etcd-0', 'auth', 'status'), /Status: true/)
  await assert.rejects(upgrade('clusterDomain=example.test'), /has stored its peer URLs/)
  const getAs = (name: string, port: number) => {
    const files = `--cacert /etc/etcd/tls/ca.crt --cert /etc/etcd/tls/${name}.crt --key /etc/etcd/tls/${name}.key`
    const url = `https://etcd-1.etcd-members.default.svc.cluster.local:${port}/version`
    return pods.exec('etcd-0', 'curl', '--fail', ...files.split(' '), url)
  }
  await getAs('tls', 2380)
  await getAs(CLIENT, 2379)
  await assert.rejects(getAs(CLIENT, 2380))

  const first = await uidOf('etcd-0')
  await upgrade('replicaCount=5')
  await check('scaled up', 5)
  await helm('rollback', 'etcd', '1')
  await check('rolled back', 3)
  const retained = await api.json<Resource>('GET', `${CORE}/persistentvolumeclaims/data-etcd-4`)
  assert.ok(!('deletionTimestamp' in retained.metadata))
  await api.json('DELETE', `${CORE}/persistentvolumeclaims/data-etcd-3`)
  await upgrade('replicaCount=4')
  await check('scaled up after deleting a retained claim', 4)
  await upgrade('persistence.whenScaled=Delete')
  await upgrade('replicaCount=1')
  await check('scaled down', 1)
  await upgrade('replicaCount=3')
  await check('scaled up again', 3)
  assert.equal(await uidOf('etcd-0'), first)

  await upgrade('image.tag=next')
  await check('upgraded', 3)
  assert.notEqual(await uidOf('etcd-0'), first)

  const members = await etcdctl('etcd-1', 'member', 'list')
  await api.json('DELETE', `${CORE}/persistentvolumeclaims/data-etcd-0`)
  await api.json('DELETE', `${CORE}/pods/etcd-0`)
  await until(
    'the removal of the old ID',
    async () => (await etcdctl('etcd-1', 'member', 'list')) !== members,
  )
  await check('replaced a volume', 3)

  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
  await api.json('POST', `${CORE}/persistentvolumeclaims`, { metadata: { name: 'backups' }, spec: claim })
  const backups = await pods.claimDirectory('backups')
  const expired = join(backups, 'etcd-backup-1.db')
  writeFileSync(expired, '')
  utimesSync(expired, 0, 0)
  const cronJob = await api.json<Resource<{ jobTemplate: object }>>('GET', `${BATCH}/cronjobs/etcd-backup`)
  await api.json('POST', `${BATCH}/jobs`, {
    ...cronJob.spec.jobTemplate,
    metadata: { name: 'etcd-backup-2' },
  })
  await until('the backup', () => Promise.resolve(!existsSync(expired)))
  const status = await run([
    ...ourUtlCommand(),
    'snapshot',
    'status',
    '-w=json',
    join(backups, readdirSync(backups)[0]!),
  ])
  assert.equal((JSON.parse(status) as { revision: number }).revision, steps + 1)
  await helm('uninstall', 'etcd')
  console.log('backed up')

  // Without TLS and authentication. The hook must let an upgrade repair a cluster in which no member runs.
  await upgrade('replicaCount=1,extraArgs={--no-such-flag}', 'plain')
  await upgrade('extraArgs={--log-level=info}', 'plain')
  await rolledOut('plain-etcd', 1)
  await etcdctl('plain-etcd-0', 'put', 'key', 'value')
  await upgrade('auth.secretName=root', 'plain')
  await rolledOut('plain-etcd', 1)
  assert.match(await etcdctl('plain-etcd-0', 'auth', 'status'), /Status: true/)
})
