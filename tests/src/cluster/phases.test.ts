// What a member tells probes and operators before it is ready, and its ways out.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:http2'
import { get } from 'node:https'
import { createConnection } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { suite, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { startMember } from '@etcd-ts/server'
import {
  type ClusterMember,
  reservePort,
  ClusterProcess,
  ServerProcess,
  cleanEnvironment,
  eventually,
  freeAfter,
  ourCtlCommand,
  repositoryRoot,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { corrupt, databaseOf, fill, key } from '../corruption/corrupt-value.ts'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { tls, withClient } from './auto-members.ts'

const cert = readFileSync(tls.certFile)
const secure = { ca: cert, cert, key: readFileSync(tls.keyFile) }
const chart = readFileSync(join(repositoryRoot, 'charts', 'etcd-ts', 'templates', 'members.yaml'), 'utf8')
/** Must not pass before the member has opened its files, and must not need a quorum. */
const startupProbe = /startupProbe:\s+httpGet: \{ path: "?([^",]+)/.exec(chart)![1]!

async function overHttp2({ clientUrl }: ServerProcess, path: string): Promise<string> {
  const session = connect(clientUrl, secure).on('error', () => undefined)
  try {
    const stream = session.request({ ':path': path })
    const [headers] = (await once(stream, 'response')) as [Record<string, number>]
    return `${headers[':status']} ${await text(stream)}`
  } finally {
    session.destroy()
  }
}

async function overHttp1({ clientUrl, tlsFiles }: ServerProcess, path: string): Promise<string> {
  if (tlsFiles === undefined)
    return fetch(clientUrl + path).then(async (page) => `${page.status} ${await page.text()}`)
  return new Promise((resolve, reject) => {
    get(clientUrl + path, secure, (page) =>
      resolve(text(page).then((body) => `${page.statusCode} ${body}`)),
    ).on('error', reject)
  })
}

async function assertPhase(server: ServerProcess, phase: RegExp): Promise<void> {
  await eventually(
    String(phase),
    SOON_MS,
    async () => phase.test(await overHttp1(server, '/readyz').catch(String)) || undefined,
  )
  for (const page of [overHttp1, overHttp2]) {
    assert.equal(await page(server, '/livez'), '200 ok\n')
    assert.match(await page(server, '/readyz'), /^503 /)
    assert.match(await page(server, '/metrics'), /^200 [^]*\netcd_server_has_leader 0/)
  }
}

function doctor({ endpoint }: ServerProcess): Promise<string> {
  const [command, ...args] = [...ourCtlCommand(), `--endpoints=${endpoint}`, 'doctor']
  return new Promise((resolve) =>
    execFile(command, args, { env: cleanEnvironment() }, (_, stdout) => resolve(stdout)),
  )
}

void suite('phases', { skip: skipUnlessOurs }, () => {
  void test('probes get responses while clients wait for the directory lock', async (t) => {
    const first = await ServerProcess.start(t, { tls })
    const second = await ServerProcess.create(t, { tls, dataDir: first.dataDir })
    second.spawn()
    await assertPhase(second, /locking for \d+s: waiting for another process/)
    const put = withClient(second, (client) => client.call(etcdserverpb.KVService.Put, { key }))
    const pages = [overHttp1, overHttp2].map((page) => page(second, '/health'))
    assert.match(await overHttp2(second, '/ui/'), /locking/)
    await first.stop()
    assert.equal((await put).header?.revision, 2)
    for (const page of pages) assert.match(await page, /^200 /)
  })

  void test('a member says what it waits for until it has a quorum and an intact database', async (t) => {
    const cluster = await ClusterProcess.create(t, { size: 2 })
    const [member, peer] = [cluster.members[0]!, cluster.members[1]!]
    member.server.spawn()
    await assertPhase(member.server, /joining for \d+s: waiting for a quorum/)
    // Requests that were given up must not use up the descriptors that probes need.
    const { hostname, port } = new URL(member.server.clientUrl)
    const abandoned = createConnection(Number(port), hostname).end('GET /health HTTP/1.1\r\nHost: a\r\n\r\n')
    await once(abandoned.resume(), 'close', { signal: AbortSignal.timeout(SOON_MS) })
    const locked = await ServerProcess.create(t, { dataDir: member.server.dataDir })
    locked.spawn()
    await assertPhase(locked, /locking/)
    // The queue of peers is bounded.
    const dials = Array.from({ length: 200 }, () => createConnection(locked.peerPort, '127.0.0.1').resume())
    await Promise.race(dials.map((socket) => once(socket, 'end')))
    for (const socket of dials) socket.destroy()
    await locked.stop()
    await member.stop()
    await cluster.start()
    await fill(cluster)
    await Promise.all([member.stop(), peer.stop()])
    member.server.spawn()
    await assertPhase(member.server, /stranded for \d+s: waiting for a quorum/)
    assert.match(await overHttp1(member.server, startupProbe), /^200 /)
    await member.stop()
    writeFileSync(databaseOf(member), Buffer.alloc(65_536, 'garbage'))
    member.server.spawn()
    await assertPhase(member.server, /repairing for \d+s: /)
    assert.match(await overHttp1(member.server, startupProbe), /^503 /)
    assert.match(await overHttp1(member.server, '/metrics'), /corruptions_total\{file="database"\} 1/)
    await eventually(
      'the phase',
      SOON_MS,
      async () => /Not ready:\n.*: repairing for/.test(await doctor(member.server)) || undefined,
    )
  })

  void test('a learner exits if it is removed before it has received anything', async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1 })
    // The leader cannot reach this URL.
    const learner = await ServerProcess.create(t, { name: 'learner' })
    const [{ server, grpc }] = cluster.members as [ClusterMember]
    const advertisePeerUrl = `http://127.0.0.1:${await reservePort(t)}`
    const { member } = await grpc.call(etcdserverpb.ClusterService.MemberAdd, {
      peerURLs: [advertisePeerUrl],
      isLearner: true,
    })
    const initialCluster = `${server.name}=${server.peerUrl},learner=${advertisePeerUrl}`
    learner.cluster = { initialCluster, state: 'existing', advertisePeerUrl }
    learner.spawn()
    await assertPhase(learner, /joining/)
    learner.expectExit()
    await grpc.call(etcdserverpb.ClusterService.MemberRemove, { ID: member!.ID })
    assert.equal((await learner.exit(SOON_MS)).code, 0)
  })

  void test('an embedded member repairs its database, and its client goes on', async (t) => {
    const cluster = await ClusterProcess.start(t)
    const revision = Number(await fill(cluster))
    const { name, dataDir, peerUrl } = cluster.members[0]!.server
    await cluster.members[0]!.stop()
    const embedded = await startMember({ name, dataDir, listenPeerUrls: [peerUrl] })
    freeAfter(t, () => embedded.close())
    const etcd = embedded.client()
    const watch = etcd.watch('later')
    await watch.ready
    await corrupt(join(dataDir, 'member', 'snap', 'db'))
    assert.match((await etcd.get(key, { revision, timeoutMs: SOON_MS })).value!, /^a value/)
    assert.match(
      await (await fetch(`${embedded.endpoints[0]}/metrics`)).text(),
      /corruptions_total\{file="database"\} 1/,
    )
    await Promise.all([watch.first(), etcd.put('later', '', { timeoutMs: SOON_MS })])
    assert.equal(embedded.signal.aborted, false)
  })
})
