// Part of `npm run test:kubernetes`: the flags that docs/operations/kubernetes.md recommends against a full store, under a real
// kube-apiserver.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ServerProcess, repositoryRoot } from '@etcd-ts/testkit'
import { ApiServer, WAIT_MS } from './api-server.ts'
import { until } from './chart-release.ts'
import { generateControlPlane } from './kubeadm.ts'
import { CORE, type Resource } from './pod-runner.ts'

/** The quota and the limits are the manual's, divided by this. */
const SCALE = 256
const QUOTA_BYTES = 2 ** 31 / SCALE
const COMPACTION_INTERVAL_SECONDS = 4
const OBJECT_BYTES = 20_000
const FINALIZERS = ['example.com/hold']
const GROUP = '/apis/example.com/v1/namespaces/default'
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/default/leases'

let objects = 0

/** Metadata with a new name. */
const named = (more: object = {}) => ({ name: `object-${objects++}`, ...more })
/** Metadata that differs from all before. The API server does not store an update that changes nothing. */
const padding = () => ({ annotations: { padding: `${objects++}`.padEnd(OBJECT_BYTES, '.') } })

function limitsOfManual(): string {
  const page = readFileSync(join(repositoryRoot, 'docs/operations/kubernetes.md'), 'utf8')
  const flag = /^- (--quota-prefix-bytes=.*)$/m.exec(page)![1]!
  return flag.replaceAll(/\d+(?=MiB)/g, (size) => String(Number(size) / SCALE))
}

async function start(t: TestContext, ...flags: string[]) {
  const { pki } = generateControlPlane(t)
  const member = await ServerProcess.start(t, { flags })
  const api = await ApiServer.start(t, pki, [member.clientUrl], {
    'etcd-compaction-interval': `${COMPACTION_INTERVAL_SECONDS}s`,
    'event-ttl': '1h',
  })
  // Pods need it, and no controller runs.
  await api.json('POST', `${CORE}/serviceaccounts`, { metadata: { name: 'default' } })
  return { member, api }
}

async function hasAlarm({ clientUrl }: ServerProcess): Promise<boolean> {
  const response = await fetch(`${clientUrl}/v3/maintenance/alarm`, { method: 'POST', body: '{}' })
  assert.ok(response.ok)
  return (await response.text()).includes('NOSPACE')
}

async function assertCompacts({ clientUrl }: ServerProcess): Promise<void> {
  const compactedTo = async (): Promise<number> => {
    const metrics = await (await fetch(`${clientUrl}/metrics`)).text()
    return Number(/^etcd_debugging_mvcc_compact_revision (.*)/m.exec(metrics)![1])
  }
  const before = await compactedTo()
  await until('a compaction', async () => (await compactedTo()) > before)
}

/** Takes a pod through a graceful deletion, and renews a Lease, as a kubelet and a controller would. */
async function assertClusterWorks(api: ApiServer): Promise<void> {
  const metadata = named({ finalizers: FINALIZERS })
  const pod = `${CORE}/pods/${metadata.name}`
  const spec = { nodeName: 'node', containers: [{ name: 'main', image: 'none' }] }
  await api.json('POST', `${CORE}/pods`, { metadata, spec })
  assert.ok('deletionTimestamp' in (await api.json<Resource>('DELETE', pod)).metadata)
  await api.json('PATCH', pod, { metadata: { finalizers: null } })
  await api.json('DELETE', `${pod}?gracePeriodSeconds=0`)
  assert.equal((await api.send('GET', pod)).status, 404)

  await api.json('POST', LEASES, { metadata: { name: metadata.name } })
  await api.json('PATCH', `${LEASES}/${metadata.name}`, { spec: { holderIdentity: 'node' } })
  assert.equal((await api.send('GET', '/readyz')).body, 'ok')
}

async function defineResource(api: ApiServer, kind: string): Promise<void> {
  const plural = `${kind.toLowerCase()}s`
  const versions = [
    { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
  ]
  await api.json('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: `${plural}.example.com` },
    spec: { group: 'example.com', scope: 'Namespaced', names: { kind, plural }, versions },
  })
  await until(plural, async () => (await api.send('GET', `${GROUP}/${plural}`)).status === 200)
}

/** @returns whether the write was accepted. Only the limit of `prefix` may reject it */
function isAccepted({ status, body }: { status: number; body: string }, prefix: string): boolean {
  if (status < 300) return true
  assert.ok(status === 500 && body.includes(`prefix quota exceeded: \\"${prefix}\\"`), body)
  return false
}

/** Deletes the objects, and removes their finalizers. Rejected ones are left for the next pass. */
function removeAll(api: ApiServer, path: string, prefix: string): Promise<unknown> {
  return until(`the removal of ${path}`, async () => {
    const { items } = await api.json<{ items: Resource[] }>('GET', path)
    for (const { metadata } of items) {
      const object = `${path}/${metadata.name}`
      if (!isAccepted(await api.send('DELETE', object), prefix)) break
      if ('finalizers' in metadata)
        isAccepted(await api.send('PATCH', object, { metadata: { finalizers: null } }), prefix)
    }
    return items.length === 0
  })
}

void test('a resource that runs away cannot fill the store', async (t) => {
  const { member, api } = await start(t, `--quota-backend-bytes=${QUOTA_BYTES}`, limitsOfManual())
  for (const kind of ['Report', 'Rule']) await defineResource(api, kind)
  const custom = (kind: string) => ({ apiVersion: 'example.com/v1', kind })

  for (const { name, path, prefix, fields = {}, finalizers, isLoop = false } of [
    {
      name: 'new custom objects with finalizers',
      path: `${GROUP}/reports`,
      prefix: '/registry/example.com/reports/',
      fields: custom('Report'),
      finalizers: FINALIZERS,
    },
    {
      name: 'a loop on one ConfigMap',
      path: `${CORE}/configmaps`,
      prefix: '/registry/configmaps/',
      isLoop: true,
    },
    {
      name: 'new Events',
      path: `${CORE}/events`,
      prefix: '/registry/events/',
      fields: { involvedObject: { namespace: 'default' } },
    },
  ]) {
    await t.test(name, async () => {
      const create = () =>
        api.send('POST', path, { ...fields, metadata: named({ ...padding(), finalizers }) })
      const first = (JSON.parse((await create()).body) as Resource).metadata.name
      const write = isLoop ? () => api.send('PATCH', `${path}/${first}`, { metadata: padding() }) : create

      // The writer ignores its errors, and offers more than the whole quota.
      let [sentBytes, rejections, isChecked] = [0, 0, false]
      const runAway = async (): Promise<void> => {
        for (; sentBytes < QUOTA_BYTES || !isChecked; sentBytes += OBJECT_BYTES)
          if (!isAccepted(await write(), prefix)) rejections++
      }
      const check = async (): Promise<void> => {
        await until('a rejection', () => Promise.resolve(rejections > 0))
        await assertClusterWorks(api)
        await api.json('POST', `${GROUP}/rules`, { ...custom('Rule'), metadata: named(padding()) })
        await assertCompacts(member)
      }
      await Promise.all([runAway(), check().finally(() => (isChecked = true))])
      await assertClusterWorks(api)

      await removeAll(api, path, prefix)
      await until('room for a new object', async () => isAccepted(await create(), prefix))
      assert.equal(await hasAlarm(member), false)
      assert.doesNotMatch(member.log.lines.join('\n'), /NOSPACE/)
    })
  }
})

void test('a store that is full of history recovers only with automatic compaction', async (t) => {
  // Small enough for a slow machine to fill it between two compactions.
  const { member, api } = await start(t, `--quota-backend-bytes=${2 * 2 ** 20}`)
  const path = `${CORE}/configmaps`
  await api.json('POST', path, { metadata: { name: 'loop' } })
  const fill = async (): Promise<void> => {
    for (;;) {
      const data = { value: `${objects++}`.padEnd(80_000, '.') }
      const { status, body } = await api.send('PATCH', `${path}/loop`, { data })
      if (status !== 200) return assert.match(body, /database space exceeded/)
    }
  }
  const failures = (): number =>
    api.logLines.filter((line) => /compact.*database space exceeded/i.test(line)).length
  const assertRecovers = async (): Promise<void> => {
    await until('the end of the alarm', async () => !(await hasAlarm(member)))
    await until('a ready API server', async () => (await api.send('GET', '/readyz')).status === 200)
    await assertClusterWorks(api)
  }

  // A compaction that began just before the alarm may still make room.
  await until('a failed compaction', () => fill().then(() => failures() > 0))
  const before = failures()
  await until('three more', () => Promise.resolve(failures() >= before + 3))
  assert.ok(await hasAlarm(member))
  assert.match((await api.send('POST', path, { metadata: named() })).body, /database space exceeded/)

  await member.stop()
  member.flags = [...member.flags, `--auto-compaction-retention=${3 * COMPACTION_INTERVAL_SECONDS}s`]
  await member.start(WAIT_MS)
  await assertRecovers()

  // This time, nobody restarts anything.
  await fill()
  await until('the alarm', () => hasAlarm(member))
  await assertRecovers()
})
