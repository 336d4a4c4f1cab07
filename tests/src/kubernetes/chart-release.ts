// A control plane, and a release of the chart named `etcd` on it.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { readFileSync, writeFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { promisify } from 'node:util'
import {
  ServerProcess,
  eventually,
  findProgram,
  freeAfter,
  makeTempDir,
  repositoryRoot,
} from '@etcd-ts/testkit'
import { parse } from 'yaml'
import { HostProgram, missingForHosts } from '../deployment/three-hosts.ts'
import { ApiServer, WAIT_MS } from './api-server.ts'
import { generateControlPlane } from './kubeadm.ts'
import { CORE, PodRunner, type Resource } from './pod-runner.ts'

export const CHART = join(repositoryRoot, 'charts', 'etcd-ts')
export const SECURE = 'tls.issuerRef.name=ca,auth.secretName=root,backup.claimName=backups'
export const PASSWORD = 'a: $(secret)'
/** Another certificate of the same CA. */
export const CLIENT = 'apiserver-kubelet-client'
const WITHOUT_KUBELET = `kubectl() {
  case $1 in
    logs) cat "$2.log" ;;
    cp) shift; install --owner=1000 "\${@/#etcd-0:?var?lib?etcd/$VOLUME}" ;;
    *) command kubectl "$@" ;;
  esac
}`
const CUSTOM_KINDS = {
  Certificate: 'cert-manager.io',
  ServiceMonitor: 'monitoring.coreos.com',
  PrometheusRule: 'monitoring.coreos.com',
}

export async function run([program, ...words]: readonly string[], env = {}): Promise<string> {
  return (await promisify(execFile)(program!, words, { env: { PATH: process.env['PATH'], ...env } })).stdout
}

export const until = (what: string, holds: () => Promise<boolean>) => eventually(what, WAIT_MS, holds)

export async function startControlPlane(t: TestContext) {
  for (const name of [
    'helm',
    'kubectl',
    'kubeadm',
    'kube-apiserver',
    'kube-controller-manager',
    'openssl',
    'curl',
  ])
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
    env,
    kubectl: (...words: string[]) => run(['kubectl', ...words], env),
    helm: (...words: string[]) => run(['helm', ...words, '--namespace=default'], env),
  }
}

/** Starts the controller manager or the scheduler. */
export function startComponent(t: TestContext, api: ApiServer, name: string, ...extra: string[]): void {
  const flags = [`--kubeconfig=${api.kubeconfig}`, '--leader-elect=false', '--secure-port=0', ...extra]
  const program = new HostProgram(spawn(name, flags, { env: { PATH: process.env['PATH'] } }))
  freeAfter(t, () => program.kill())
}

/** Stores root's password, and does what cert-manager would do with the rendered Certificate. */
export async function createSecrets(api: ApiServer, pki: string): Promise<void> {
  await api.json('POST', `${CORE}/secrets`, {
    metadata: { name: 'root' },
    stringData: { password: PASSWORD },
  })
  const manifest = await run([
    'helm',
    'template',
    'etcd',
    CHART,
    '--namespace=default',
    `--set=${SECURE}`,
    '--show-only=templates/certificate.yaml',
  ])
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

/** Prepares all that `SECURE` refers to. */
export async function prepareRelease(t: TestContext) {
  assert.equal(missingForHosts(), undefined)
  const { api, pki, helm, kubectl, env } = await startControlPlane(t)
  const controllers = 'statefulset,job,garbagecollector,pvc-protection,serviceaccount,disruption'
  startComponent(t, api, 'kube-controller-manager', `--controllers=${controllers}`)
  const pods = new PodRunner(t, api)
  const etcdctl = (pod: string, ...words: string[]) =>
    pods.exec(pod, 'etcdctl', '--command-timeout=30s', ...words)
  const upgrade = (values: string, chart = CHART) =>
    helm('upgrade', '--install', '--reuse-values', '--timeout=2m', 'etcd', chart, `--set=${values}`)
  const uidOf = async (pod: string) => (await api.json<Resource>('GET', `${CORE}/pods/${pod}`)).metadata.uid
  const rolledOut = (size: number) =>
    until(`${size} ready pods`, async () => {
      const path = '/apis/apps/v1/namespaces/default/statefulsets/etcd'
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
  /** The cluster must have exactly `size` members, all voters, authentication, and the key that each step has written. */
  const check = async (step: string, size: number): Promise<void> => {
    await rolledOut(size)
    assert.match(
      `${await etcdctl('etcd-0', 'member', 'list')}\n`,
      new RegExp(`^(.*, started, .*, false\n){${size}}$`),
    )
    await etcdctl(`etcd-${size - 1}`, 'put', `step/${++steps}`, step)
    assert.equal((await etcdctl('etcd-0', 'get', '--prefix', 'step/')).match(/^step\//gm)?.length, steps)
    assert.match(await etcdctl('etcd-0', 'auth', 'status'), /Status: true/)
    console.log(step)
  }

  await createSecrets(api, pki)
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
  await api.json('POST', `${CORE}/persistentvolumeclaims`, { metadata: { name: 'backups' }, spec: claim })
  symlinkSync(join(repositoryRoot, 'charts'), join(env.HOME, 'charts'))
  const deleted = () =>
    until(
      'the end of all deletions',
      async () => !(await kubectl('get', 'pods,pvc', '--output=json')).includes('deletionTimestamp'),
    )
  /** Runs those commands of the manual that contain the given texts, in one shell. */
  const manual = async (texts: readonly string[], variables = {}): Promise<void> => {
    const page = readFileSync(join(repositoryRoot, 'docs/operations/helm.md'), 'utf8')
    const blocks = page.split('```').filter((_, at) => at % 2 === 1)
    const commands = texts.map((text) => blocks.find((block) => block.includes(text)) ?? assert.fail(text))
    writeFileSync(join(env.HOME, 'etcd-0.log'), pods.logs('etcd-0'))
    const VOLUME = await pods.claimDirectory('data-etcd-0')
    await run(['bash', '--norc', '-euc', ['cd', WITHOUT_KUBELET, ...commands].join('\n')], {
      ...env,
      ...variables,
      VOLUME,
    })
    await deleted()
  }
  const loseVolumes = async (...names: string[]): Promise<void> => {
    await kubectl('delete', '--wait=false', ...names.flatMap((name) => [`pvc/data-${name}`, `pod/${name}`]))
    await deleted()
  }
  return { api, pods, helm, kubectl, etcdctl, upgrade, uidOf, rolledOut, check, manual, loseVolumes }
}
