// `npm run test:kubernetes-memory -- --cgroup DIRECTORY [--megabytes 500]`: a real kube-apiserver starts, lists and watches about as
// much data as its member has memory. DIRECTORY is a memory cgroup (v1 or v2) in which this user may create others.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseArgs } from 'node:util'
import { ServerProcess, eventually, freeAfter, reservePort } from '@etcd-ts/testkit'
import { limitedServer } from '../common/memory-cgroup.ts'
import { MEBIBYTE, memoryBytes } from '../common/process-memory.ts'
import { ApiServer, WAIT_MS } from './api-server.ts'
import { generateControlPlane } from './kubeadm.ts'

const LIMIT_BYTES = 512 * MEBIBYTE
const OBJECT_BYTES = 100_000
const WRITERS = 8
const PATH = '/api/v1/namespaces/default/configmaps'
const NAME = /"name":"(object-\d+)"/g
/** Longer than any match of `NAME`. */
const OVERLAP_CHARS = 64

const { values: options } = parseArgs({
  options: { cgroup: { type: 'string' }, megabytes: { type: 'string', default: '500' } },
})
const names = Array.from(
  { length: (Number(options.megabytes) * 1e6) / OBJECT_BYTES },
  (_, i) => `object-${i}`,
)

/** Reads a list or a watch until it has named every object. The whole response may be too long for a string. */
async function readAll(server: ApiServer, query: string): Promise<void> {
  const response = await server.open('GET', `${PATH}?${query}`)
  const missing = new Set(names)
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text = text.slice(-OVERLAP_CHARS) + (chunk as string)
    for (const [, name] of text.matchAll(NAME)) missing.delete(name!)
    if (missing.size === 0) return
  }
  assert.fail(`?${query} lacks ${missing.size} objects, and ends with ${text.slice(-500)}`)
}

/** Writes every object once, and expects a watch to deliver them all. */
async function writeAndWatch(server: ApiServer, write: (name: string) => Promise<unknown>): Promise<void> {
  const { metadata } = await server.json<{ metadata: { resourceVersion: string } }>('GET', `${PATH}?limit=1`)
  const queue = names.values()
  const writer = async (): Promise<void> => {
    for (const name of queue) await write(name)
  }
  await Promise.all([
    readAll(server, `watch=true&timeoutSeconds=900&resourceVersion=${metadata.resourceVersion}`),
    ...Array.from({ length: WRITERS }, writer),
  ])
}

void test(`kube-apiserver starts, lists and watches ${options.megabytes} MB on a member with 512 MiB`, async (t) => {
  assert.ok(options.cgroup !== undefined && names.length > 0, 'usage: --cgroup DIRECTORY [--megabytes 500]')
  const plane = generateControlPlane(t)
  const metricsUrl = `http://127.0.0.1:${await reservePort(t)}`
  const member = await ServerProcess.start(t, {
    program: limitedServer(t, options.cgroup, LIMIT_BYTES),
    tls: plane.etcdClient,
    flags: [...plane.etcdFlags, `--listen-metrics-urls=${metricsUrl}`],
  })
  const metric = async (name: string): Promise<number> => {
    const page = await (await fetch(`${metricsUrl}/metrics`)).text()
    return Number(new RegExp(`^${name} (\\S+)`, 'm').exec(page)?.[1])
  }
  assert.ok((await metric('etcd_ts_client_memory_limit_bytes')) <= LIMIT_BYTES / 4, 'the limit has no effect')

  const { pid } = member
  let peakBytes = 0
  const sampler = setInterval(() => (peakBytes = Math.max(peakBytes, memoryBytes(pid, 'anonymous') ?? 0)), 50)
  freeAfter(t, () => clearInterval(sampler))
  const passed = async (step: string): Promise<void> => {
    console.log(
      `${step}, at ${Math.round(process.uptime())} s; anonymous peak ${Math.round(peakBytes / MEBIBYTE)} MiB`,
    )
    peakBytes = 0
    assert.equal(await metric('etcd_ts_client_memory_evictions_total'), 0, 'evictions')
  }

  const first = await ApiServer.start(t, plane.pki, [member.clientUrl])
  const data = { payload: 'x'.repeat(OBJECT_BYTES) }
  await writeAndWatch(first, (name) => first.json('POST', PATH, { metadata: { name }, data }))
  await first.kill()
  await passed('created and watched')

  // The cache is filled in pages of 10,000 objects, so up to 1 GB is one response of the member.
  const server = await ApiServer.start(t, plane.pki, [member.clientUrl])
  const fills = (): Promise<number> =>
    server.metric(/^apiserver_watch_cache_initializations_total.*"configmaps"/)
  await eventually('the cache', WAIT_MS, async () => (await fills()) > 0 || undefined)
  await passed('started on the objects')

  await readAll(server, '')
  await passed('listed')

  // Each of these events also carries the previous value.
  await writeAndWatch(server, (name) =>
    server.json('PATCH', `${PATH}/${name}`, { metadata: { labels: { step: '1' } } }),
  )
  await passed('updated and watched')
  assert.equal(await fills(), 1, 'the cache lost its watch, and listed again')
})
