// `etcdctl doctor` on real clusters: each fault is named, its commands work when pasted, and it goes away.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import { diagnose } from '@etcd-ts/client/diagnostics'
import { startCluster } from '@etcd-ts/server'
import {
  ClientLink,
  ClusterProcess,
  GrpcClient,
  type Scope,
  ServerProcess,
  type ServerProgram,
  type TlsFiles,
  clockStepsEnvironment,
  eventually,
  findEtcd,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  ourUtlCommand,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { TRUE, commonNames, der, issue, keyOf, sequence } from '../certificates/issue.ts'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'
import { spoil } from '../common/spoil.ts'
import { metricOf } from '../corruption/campaign.ts'
import { CALM, Operator, type Output, PATIENT, WAIT_MS } from './operator.ts'
import { runWell } from './run-tool.ts'

const QUOTA_BYTES = 2_000_000

function connect(scope: Scope, endpoints: readonly string[]): Client {
  const client = Client.create({ endpoints })
  freeAfter(scope, () => client.close())
  return client
}

/** Writes about `share` of the quota, to one key or to many. Stops when the store is full. */
async function write({ kv }: Client, share: number, to: 'one' | 'many'): Promise<void> {
  const value = Buffer.alloc(QUOTA_BYTES / 100)
  try {
    for (let index = 0; index < share * 100; index++)
      await kv.put({ key: Buffer.from(to === 'one' ? '/one' : `/many/${index}`), value })
  } catch (error) {
    assert.match(String(error), /database space exceeded/)
  }
}

async function enableAuth({ auth }: Client): Promise<void> {
  await auth.userAdd({ name: 'root', password: 'secret' })
  await auth.userGrantRole({ user: 'root', role: 'root' })
  await auth.authEnable()
}

/** A certificate for 127.0.0.1 and its CA, with the days that they remain valid. */
function certificates(scope: Scope, days: { readonly leaf: number; readonly ca: number }): TlsFiles {
  const directory = makeTempDir(scope, 'doctor')
  const draft = (name: keyof typeof days, id: string, value: Buffer): Parameters<typeof issue>[0] => ({
    subject: commonNames([name]),
    key: keyOf('P-256', name),
    version: 3,
    serial: 1,
    days: [-1, days[name]],
    extensions: { [id]: { value } },
    hash: 'sha256',
  })
  const ca = draft('ca', '2.5.29.19', sequence(TRUE))
  const leaf = draft(
    'leaf',
    '2.5.29.17',
    sequence(der(0x82, 'localhost'), der(0x87, Buffer.of(127, 0, 0, 1))),
  )
  const file = (name: string, text: string | Buffer): string => {
    writeFileSync(join(directory, name), text)
    return join(directory, name)
  }
  return {
    caFile: file('the ca.pem', issue(ca, ca)),
    certFile: file('cert.pem', issue(leaf, ca)),
    keyFile: file('key.pem', leaf.key.export({ type: 'pkcs8', format: 'pem' })),
  }
}

function operatorWithTls(endpoint: string, { caFile, certFile, keyFile }: TlsFiles): Operator {
  return new Operator([
    `--endpoints=${endpoint}`,
    `--cacert=${caFile}`,
    `--cert=${certFile}`,
    `--key=${keyFile}`,
  ])
}

function withClockAnHourBehind(program: ServerProgram): ServerProgram {
  const variables = Object.entries(clockStepsEnvironment(Number.MAX_SAFE_INTEGER)).map((pair) =>
    pair.join('='),
  )
  return { ...program, command: ['env', ...variables, ...program.command] }
}

void suite('etcdctl doctor', { concurrency: 3 }, () => {
  void test('membership, the network and clocks', async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1, flags: CALM, links: true })
    const m1 = cluster.member('m1')
    const operator = new Operator([`--endpoints=${m1.endpoint}`])
    assert.deepEqual(await operator.run('doctor', ...PATIENT), {
      code: 0,
      stdout: 'Checked 1 member: no problems found.\n',
      stderr: '',
    })

    const m2 = await cluster.join()
    await cluster.join({ learner: true })
    await cluster.settled()
    await operator.pastes(await operator.finds(['evenVoters']), ['promote'])

    const client = connect(t, [m1.endpoint])
    const put = (): Promise<unknown> => client.kv.put({ key: Buffer.from('k') })
    const busy = new AbortController()
    const writing = (async () => {
      // Ten thousand revisions would be a finding.
      for (let puts = 0; puts < 9000 && !busy.signal.aborted; puts++) await put()
    })()
    await operator.isHealthy().finally(() => busy.abort())
    await writing

    // As from a browser that reaches only one member.
    const { verdict, members } = await diagnose(client, { endpointsOf: () => [], timeoutMs: WAIT_MS })
    assert.deepEqual([verdict, members.filter(({ facts }) => facts).length], ['unknown', 1])

    // The advertised URLs lead to another cluster.
    const other = await ServerProcess.start(t, { flags: CALM })
    const astray = await diagnose(connect(t, [other.endpoint]), {
      endpointsOf: () => [m1.endpoint],
      timeoutMs: WAIT_MS,
    })
    assert.deepEqual([astray.verdict, astray.members.length, astray.failures], ['healthy', 1, []])
    const misled = await diagnose(client, { endpointsOf: () => [other.endpoint], timeoutMs: WAIT_MS })
    assert.deepEqual(
      [misled.members.length, misled.failures.map(({ error }) => error.message)],
      [3, ['it is a member of another cluster']],
    )

    cluster.delay(m1, m2, 4000)
    await operator.finds(['lagging m2'], put)
    cluster.heal()
    cluster.isolate(m2, 'reset')
    await operator.finds(['partitioned m2'], put)
    cluster.heal()

    await cluster.join({ program: withClockAnHourBehind(ourServer()) })
    const { findings } = await operator.finds(['clockSkew m4', 'evenVoters'])
    assert.equal(Math.round(Number(findings[0]?.['aheadMs']) / 600_000), -6)
  })

  void test('members with different values, and comparisons that cannot be made', async (t) => {
    const cluster = await ClusterProcess.start(t, {
      size: 1,
      flags: [...CALM, '--compact-hash-check-time=100ms', '--auto-repair=false'],
    })
    const [m1, m2, m3] = [cluster.member('m1'), await cluster.join(), await cluster.join()]
    const client = connect(t, [m1.endpoint])
    const operator = new Operator([`--endpoints=${m1.endpoint}`])
    const compact = async (): Promise<void> => {
      const { header } = await client.kv.put({ key: Buffer.from('other') })
      await client.kv.compact({ revision: BigInt(header!.revision), physical: true })
    }
    const change = async (from: string, to: string): Promise<void> => {
      await cluster.settled()
      await m3.stop()
      await spoil(m3, from, to)
      await m3.start()
    }
    await client.kv.put({ key: Buffer.from('k'), value: Buffer.from('right') })
    await compact()
    await m1.server.log.waitFor(/successfully checked hash on whole cluster/, { from: 0 })
    await change('right', 'wrong')
    await compact()
    await m1.server.log.waitFor(/Detected compaction hash mismatch/, { from: 0 })
    assert.ok(await metricOf(m1, 'etcd_ts_hash_checks_total{check="compaction",result="mismatch"}'))
    for (const peer of [m2, m3])
      assert.equal(await metricOf(peer, 'etcd_mvcc_hash_rev_duration_seconds_count'), 0)
    const [reported] = (await diagnose(client, { comparesHashes: false, timeoutMs: WAIT_MS })).findings
    assert.equal(reported?.kind === 'diverged' && reported.evidence, 'compaction')
    const output = await operator.doctor(...PATIENT)
    assert.deepEqual(
      output.findings.map(({ kind, evidence, members }) => [kind, evidence, members.map(({ name }) => name)]),
      [['diverged', 'hash', ['m3']]],
    )

    // The leader's report is now outdated, and m3 has lost the hash of the compaction at its current revision.
    await change('wrong', 'right')
    await operator.isHealthy()

    const from = m1.server.log.lines.length
    await compact()
    await m1.server.log.waitFor(/successfully checked hash on whole cluster/, { from })
    await client.auth.userAdd({ name: 'app', password: 'secret' })
    await enableAuth(client)
    assert.equal((await operator.doctor('--user=root:secret', ...PATIENT)).verdict, 'healthy')
    const { code, stdout } = await operator.run('doctor', '--user=app:secret', ...PATIENT)
    assert.equal(code, 0)
    assert.match(stdout, /not compared: hashes require the root role/)
    assert.match(stdout, /\nChecked 3 members: no problems found. The data was not compared.\n$/)
  })

  void test('a cluster with a learner is healthy, and so is one scaled down, but not to one voter', async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1, flags: CALM })
    const m1 = cluster.member('m1')
    const operator = new Operator([`--endpoints=${m1.endpoint}`])
    const summary = async (): Promise<string | undefined> => {
      await cluster.settled()
      const { code, stdout } = await operator.run('doctor', ...PATIENT)
      assert.equal(code, 0, stdout)
      return stdout.split('\n').at(-2)
    }
    const m2 = await cluster.join({ learner: true })
    assert.equal(await summary(), 'Checked 2 members: no problems found. The data was not compared.')
    await cluster.promote(m2)
    const m3 = await cluster.join()
    const m4 = await cluster.join({ learner: true })
    assert.equal(await summary(), 'Checked 4 members: no problems found. The data of m4 was not compared.')

    // Its --initial-cluster still names all.
    m1.server.cluster = { ...m1.server.cluster!, initialCluster: m4.server.cluster!.initialCluster }
    m1.server.cluster = {
      ...m1.server.cluster,
      initialCluster: `${m1.server.cluster.initialCluster},m5=http://m5:2380`,
    }
    await cluster.remove(m4)
    await cluster.remove(await cluster.join({ learner: true }))
    await m1.server.restart()
    assert.equal(await summary(), 'Checked 3 members: no problems found.')

    for (const member of [m3, m2]) await member.server.stop()
    for (const flags of [[...CALM, '--force-new-cluster'], CALM]) {
      m1.server.flags = flags
      await m1.server.restart()
      await operator.finds(['missingVoters m1'])
    }
  })

  for (const { name, programs, options } of [
    { name: 'etcd-ts', programs: [ourServer(), ourServer()], options: {} },
    {
      name: 'both kinds',
      programs: [ourServer(), oracle],
      options: { skip: skipWithoutOracle, ...tier('long') },
    },
    { name: 'etcd', programs: [oracle, oracle], options: { skip: skipWithoutOracle, ...tier('long') } },
  ])
    void test(`a broken link between followers of ${name}`, options, async (t) => {
      const cluster = await ClusterProcess.start(t, { size: 1, flags: CALM, links: true })
      // As a second voter, etcd would wait at its start for a read that needs its own vote.
      const m2 = await cluster.join({ program: programs[0]!, learner: true })
      await cluster.promote(m2)
      const m3 = await cluster.join({ program: programs[1]! })
      const operator = new Operator([`--endpoints=${cluster.member('m1').endpoint}`])
      await operator.isHealthy()
      cluster.block(m2, m3, 'reset')
      cluster.block(m3, m2, 'reset')
      const { findings } = await operator.finds(['brokenLink m2 m3'])
      assert.match(String(findings[0]!['message']), /^m2 and m3 follow the leader, but/)
      cluster.heal()
      await operator.finds([])
    })

  void test(
    'members of etcd, of which only one was restored',
    { skip: skipWithoutOracle, ...tier('long') },
    async (t) => {
      const snapshot = join(makeTempDir(t, 'restore'), 'backup.db')
      const { endpoint } = await ServerProcess.start(t, { flags: CALM })
      await connect(t, [endpoint]).kv.put({ key: Buffer.from('k') })
      await runWell(ourCtlCommand(), `--endpoints=${endpoint}`, ...PATIENT, 'snapshot', 'save', snapshot)
      const cluster = await ClusterProcess.create(t, { program: oracle, flags: ['--unsafe-no-fsync'] })
      const { server, peerUrl } = cluster.member('m1')
      const dataDir = `--data-dir=${server.dataDir}`
      await runWell(
        ourUtlCommand(),
        'snapshot',
        'restore',
        '--bump-revision=0',
        snapshot,
        dataDir,
        '--name=m1',
        `--initial-advertise-peer-urls=${peerUrl}`,
        `--initial-cluster=${server.cluster!.initialCluster}`,
        `--initial-cluster-token=${cluster.token}`,
      )
      await runWell(ourUtlCommand(), 'migrate', dataDir, '--target-version=3.7')
      await cluster.start()
      // The log moves, but the revisions do not, and the hashes at the lowest one match.
      const [client, done] = [connect(t, [server.endpoint]), new AbortController()]
      const deleteNothing = async (): Promise<void> => {
        while (!done.signal.aborted) await client.kv.deleteRange({ key: Buffer.from('none') })
      }
      const finding = new Operator([`--endpoints=${server.endpoint}`]).finds(['diverged m1'])
      const [{ findings }] = await Promise.all([finding.finally(() => done.abort()), deleteNothing()])
      assert.equal(findings[0]!['evidence'], 'revision')
    },
  )

  void test('separate clusters with the same IDs, and flags that differ from the membership', async (t) => {
    // A single member never connects to a peer URL.
    const [stored, moved] = ['http://m1.invalid:2380', 'http://moved.invalid:2380']
    const options = { flags: CALM, cluster: { initialCluster: `m1=${stored}`, advertisePeerUrl: stored } }
    const [one, twin] = await Promise.all([ServerProcess.start(t, options), ServerProcess.start(t, options)])
    await connect(t, [twin.endpoint]).kv.put({ key: Buffer.from('twin') })
    await connect(t, [one.endpoint]).kv.put({ key: Buffer.from('one') })
    const both = await diagnose(connect(t, [one.endpoint, twin.endpoint]), { timeoutMs: WAIT_MS })
    assert.equal(both.findings[0]?.kind, 'diverged')

    one.cluster = {
      initialCluster: `m1=${moved},m2=${twin.peerUrl},m3=${one.peerUrl}`,
      advertisePeerUrl: moved,
    }
    await one.restart()
    const operator = new Operator([`--endpoints=${one.endpoint}`])
    await operator.pastes(await operator.finds(['peerUrlMismatch m1', 'missingVoters m1']), [
      'updatePeerUrls',
    ])
    await operator.finds(['missingVoters m1'])
  })

  void test('an address that a member has detected is no flag', async (t) => {
    const server = await ServerProcess.start(t, { flags: CALM })
    server.flags = [
      ...CALM,
      `--listen-peer-urls=http://0.0.0.0:${server.peerPort}`,
      '--initial-advertise-peer-urls=http://localhost:2380', // the default
    ]
    await server.restart()
    await new Operator([`--endpoints=${server.endpoint}`]).finds(['weakPeerPort m1'])
  })

  void test('a restore with only --data-dir', async (t) => {
    const directory = makeTempDir(t, 'restore')
    const [snapshot, dataDir] = [join(directory, 'backup.db'), join(directory, 'data')]
    const { endpoint } = await ServerProcess.start(t, { flags: CALM })
    await runWell(ourCtlCommand(), `--endpoints=${endpoint}`, ...PATIENT, 'snapshot', 'save', snapshot)
    await runWell(ourCtlCommand(), 'snapshot', 'restore', snapshot, `--data-dir=${dataDir}`)
    // A single member never connects to its peer URL.
    const advertisePeerUrl = 'http://m1.invalid:2380'
    const cluster = { initialCluster: `m1=${advertisePeerUrl}`, advertisePeerUrl }
    const restored = await ServerProcess.start(t, { flags: CALM, dataDir, cluster })
    const operator = new Operator([`--endpoints=${restored.endpoint}`])
    const output = await operator.finds(['loopbackPeerUrl m1'])
    assert.match(String(output.findings[0]!['advice']), /snapshot restore/)
    await operator.pastes(output, ['updatePeerUrls'])
    await operator.isHealthy()
    assert.ok((await operator.run('member', 'list', ...PATIENT)).stdout.includes(advertisePeerUrl))
  })

  void test('a peer port that other hosts can reach, beside a client port on loopback', async (t) => {
    const { endpoint } = await ServerProcess.start(t, {
      flags: [...CALM, '--listen-peer-urls=http://0.0.0.0:0'],
    })
    const { findings } = await new Operator([`--endpoints=${endpoint}`]).finds(['weakPeerPort m1'])
    assert.match(String(findings[0]!['advice']), /--peer-trusted-ca-file/)
  })

  void test('a paused member', tier('long'), async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1, flags: CALM })
    const m2 = await cluster.join()
    await cluster.join()
    m2.pause()
    const operator = new Operator([`--endpoints=${cluster.endpoints.toReversed().join(',')}`])
    const output = await operator.finds(['unreachable m2'])
    assert.match(output.notChecked.join('\n'), new RegExp(`no response from ${m2.endpoint}`))
    const advice = String(output.findings[0]!['advice'])
    assert.match(advice, /m2 accepts connections.*resume it/)
    assert.doesNotMatch(advice + output.notChecked.join(), /Start|Logging in|--endpoints/)
    await operator.pastes(output, ['removeLost'])
    await m2.kill()
    const survivors = new Operator([`--endpoints=${cluster.member('m1').endpoint}`])
    await survivors.finds(['evenVoters'])
  })

  void test('a timeout is not blamed on logging in while there is a quorum', async (t) => {
    const { clientPort } = await ServerProcess.start(t, { flags: CALM })
    const gaps = await eventually('doctor to read the metrics', WAIT_MS, async () => {
      const link = await ClientLink.start(t, clientPort)
      link.dropAnswerTo(/^PRI /)
      const text = (await new Operator([`--endpoints=${link.endpoint}`]).doctor()).notChecked.join('\n')
      // On a busy machine the metrics can time out too, and doctor is then right to call the member silent.
      return text.startsWith('no response from') ? undefined : text
    })
    assert.match(gaps, /timed out.*--command-timeout/)
    assert.doesNotMatch(gaps, /Logging in/)
  })

  void test('a login may take longer than the default --dial-timeout', async (t) => {
    const cluster = await startCluster({ members: 1, bcryptCost: 4, electionTimeout: 50_000 })
    freeAfter(t, () => cluster.close())
    await enableAuth(connect(t, cluster.endpoints))
    const root = new Operator([`--endpoints=${cluster.endpoints[0]}`, '--user=root:secret'])
    // A login goes through the log, and so waits for a sync.
    cluster.members[0]!.slowDisk(2100)
    const { notChecked } = await root.doctor('--command-timeout=30s')
    cluster.members[0]!.slowDisk(0)
    assert.deepEqual(notChecked, [])
  })

  void test('restarts, a slow disk and elections', tier('long'), async (t) => {
    const cluster = await startCluster({ heartbeatInterval: 100, electionTimeout: 3000 })
    freeAfter(t, () => cluster.close())
    const operator = new Operator([`--endpoints=${cluster.endpoints.join(',')}`])
    const client = connect(t, cluster.endpoints)
    const { members } = await client.cluster.memberList({ linearizable: true })
    const lead = (index: number): Promise<unknown> =>
      eventually(`m${index} leads`, WAIT_MS, async () => {
        const { ID } = members.find(({ name }) => name === `m${index}`)!
        const [endpoint] = cluster.leader?.endpoints ?? []
        // It fails if the target has not caught up since its restart.
        return endpoint && client.maintenance.moveLeader(endpoint, ID).catch(() => undefined)
      })

    // The worst order for a rolling restart: each member is the leader when its turn comes.
    for (const [index, member] of cluster.members.entries()) {
      await lead((index + 1) % 3)
      await member.kill()
      await member.start()
    }
    await operator.isHealthy()

    const slow = cluster.leader!
    const sync = async (): Promise<void> => {
      for (let index = 0; index < 3; index++) await client.kv.put({ key: Buffer.from('k') })
    }
    slow.slowDisk(150)
    await operator.pastes(await operator.finds([`slowDisk ${slow.name}`], sync), ['moveLeader'])
    assert.notEqual(cluster.leader, slow)
    slow.slowDisk(0)
    await operator.pastes(await operator.finds(['frequentElections']), ['showLoad'])
  })

  void test('authentication, the v2 API and a lost quorum', async (t) => {
    const cluster = await startCluster({
      enableV2: true,
      bcryptCost: 4,
      heartbeatInterval: 100,
      electionTimeout: 2000,
    })
    freeAfter(t, () => cluster.close())
    const [url = ''] = cluster.endpoints
    const endpoints = cluster.endpoints.join(',')
    const client = connect(t, [url])
    const ids = new Map(
      (await client.cluster.memberList({ linearizable: true })).members.map(({ name, ID }) => [
        name,
        ID.toString(16),
      ]),
    )
    const root = new Operator([`--endpoints=${url}`, '--user=root:secret'])
    const hasOpenV2 = ({ findings }: Output): boolean => findings.some(({ kind }) => kind === 'openV2')
    assert.ok(!hasOpenV2(await root.doctor(...PATIENT)))
    await enableAuth(client)
    assert.ok(hasOpenV2(await root.doctor(...PATIENT)))
    const headers = { 'content-type': 'application/json', authorization: `Basic ${btoa('root:v2')}` }
    await fetch(`${url}/v2/auth/users/root`, {
      method: 'PUT',
      headers,
      body: '{"user":"root","password":"v2"}',
    })
    await fetch(`${url}/v2/auth/enable`, { method: 'PUT' })
    await fetch(`${url}/v2/auth/roles/guest`, { method: 'DELETE', headers })

    await Promise.all(cluster.members.slice(1).map((member) => member.kill()))
    const noLeader = `noLeader ${[ids.get('m1')!, ids.get('m2')!].sort().join(' ')}`
    const { notChecked } = await root.finds([noLeader])
    assert.match(notChecked.join('\n'), /Logging in needs a quorum; without one, pass all/)
    assert.doesNotMatch(notChecked.join('\n'), /etcdctl doctor/)
    const withAll = await new Operator([`--endpoints=${endpoints}`, '--user=root:secret']).finds([noLeader])
    assert.match(withAll.notChecked.join('\n'), /Logging in needs a quorum\./)

    await cluster.members[0]!.kill()
    const { code, stdout } = await root.run('doctor')
    assert.equal(code, 2)
    assert.match(stdout, /nothing is listening on .*\n\nCould not check the cluster/)
  })

  void test('space and alarms', async (t) => {
    const { endpoint } = await ServerProcess.start(t, {
      flags: [...CALM, `--quota-backend-bytes=${QUOTA_BYTES}`],
    })
    const client = connect(t, [endpoint])
    // A printed command must not pass a flag whose variable is set.
    const operator = new Operator([], [`ETCDCTL_ENDPOINTS=${endpoint}`])
    const causeOf = ({ findings }: Output): unknown => findings[0]?.['cause']
    await write(client, 0.15, 'one')
    await operator.pastes(await operator.finds(['neverCompacted']), ['compact'])

    await write(client, Infinity, 'one')
    const full = await operator.finds(['noSpace m1'])
    assert.deepEqual([causeOf(full), full.findings[0]?.['clearsItself']], ['history', true])
    await operator.pastes(full, ['compact'])
    await operator.finds([])

    // The suggested compaction has kept the recent history.
    const { header } = await client.kv.range({ key: Buffer.from('k') })
    await client.kv.compact({ revision: BigInt(header!.revision), physical: true })
    await write(client, 0.85, 'many')
    const filling = await operator.finds(['fillingUp m1'])
    assert.equal(causeOf(filling), 'liveKeys')
    await operator.pastes(filling, ['findLargeKeys'])
    await client.kv.deleteRange({ key: Buffer.from('/many/'), rangeEnd: Buffer.from('/many0') })
    await operator.pastes(await operator.finds(['fillingUp m1']), ['compact'])

    const grpc = new GrpcClient(endpoint)
    freeAfter(t, () => grpc.close())
    const { AlarmAction, AlarmType, MaintenanceService } = etcdserverpb
    const memberID = (await client.maintenance.status(endpoint)).header?.memberId ?? 0n
    for (const [alarm, kind] of [
      [AlarmType.NOSPACE, 'noSpace'],
      [AlarmType.CORRUPT, 'corrupt'],
    ] as const) {
      await grpc.call(MaintenanceService.Alarm, { action: AlarmAction.ACTIVATE, memberID, alarm })
      await operator.pastes(await operator.finds([`${kind} m1`]), ['disarm'])
    }

    await write(client, 0.85, 'one')
    await enableAuth(client)
    const { stdout } = await operator.run('doctor', '--user=root:secret', ...PATIENT)
    assert.match(
      stdout,
      /^WARNING: The store is filling up: m1 uses [^]* etcdctl --user=root compaction \d+ /,
    )
    assert.doesNotMatch(stdout, /secret/)
  })

  void test('many small revisions under the default quota', tier('long'), async (t) => {
    const { endpoint } = await ServerProcess.start(t, { flags: CALM })
    const { kv } = connect(t, [endpoint])
    for (let round = 0; round < 101; round++)
      await Promise.all(Array.from({ length: 100 }, () => kv.put({ key: Buffer.from('k') })))
    await new Operator([`--endpoints=${endpoint}`]).finds(['neverCompacted'])
  })

  void test('certificates', async (t) => {
    const tls = certificates(t, { leaf: 20, ca: 3 })
    const { endpoint } = await ServerProcess.start(t, { flags: CALM, tls })
    const { verdict, findings } = await operatorWithTls(endpoint, tls).finds(['certificateExpiry m1'])
    const flags = (findings[0]!['certificates'] as { flag: string }[]).map(({ flag }) => flag)
    assert.equal(verdict, 'critical')
    assert.deepEqual(flags.slice(0, 3).sort(), ['cacert', 'peer-trusted-ca-file', 'trusted-ca-file'])
    assert.deepEqual(flags.slice(3).sort(), ['cert', 'cert-file', 'peer-cert-file'])
  })

  for (const release of ['3.4', '3.5', '3.6', '3.7'] as const) {
    const program = findEtcd(release)?.server
    const skip = skipWithout(program, `etcd ${release}`)
    void test(`etcd ${release}`, { skip, ...tier('long', release !== '3.7') }, async (t) => {
      const hasV2 = release < '3.6'
      const flags = [
        ...CALM,
        '--election-timeout=1000',
        `--quota-backend-bytes=${QUOTA_BYTES}`,
        ...(hasV2 ? ['--enable-v2'] : []),
      ]
      const { endpoint } = await ServerProcess.start(t, { program: program!, flags })
      const client = connect(t, [endpoint])
      const operator = new Operator([`--endpoints=${endpoint}`])
      await operator.isHealthy()

      const full = await operator.finds(['noSpace m1'], () => write(client, 1.5, 'one'))
      await operator.pastes(full, ['findLargeKeys', 'compact', 'defragment', 'disarm'])
      await enableAuth(client)
      const root = new Operator([`--endpoints=${endpoint}`, '--user=root:secret'])
      await root.finds(hasV2 ? ['openV2 m1'] : [])
    })
  }

  void test('a mixed cluster with TLS', { skip: skipWithoutOracle, ...tier('long') }, async (t) => {
    const tls = certificates(t, { leaf: 20, ca: 100 })
    const cluster = await ClusterProcess.start(t, {
      programs: [oracle, ourServer()],
      flags: (program) => [
        ...CALM,
        '--election-timeout=3000',
        ...(program === oracle ? [] : ['--cluster-version-max=3.7']),
      ],
      tls,
    })
    const { endpoint } = cluster.member('m1')
    const { verdict, notChecked } = await operatorWithTls(endpoint, tls).finds([
      'certificateExpiry m1 m2',
      'evenVoters',
    ])
    assert.equal(verdict, 'warning')
    assert.match(notChecked.join('\n'), /^m1: .*peer and CA certificates/)
  })
})
