// A join by `--initial-cluster-state=auto` under each kind of TLS, also between this build and the one that ETCD_TS_PREVIOUS names.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcClient,
  type Scope,
  type ServerOptions,
  type ServerProgram,
  eventually,
  findEtcd,
  freeAfter,
  reservePorts,
  skipWithout,
} from '@etcd-ts/testkit'
import { Deployment, type Settings } from '../auth/listener-settings.ts'
import { addUser, enableAuth } from '../auth/users.ts'
import { startWaiting } from '../cluster/auto-members.ts'
import { SOON_MS } from '../common/cluster-faults.ts'
import { ours, previous } from '../common/mixed-programs.ts'

/** The name of the user that joins, and so its password. */
const PASSWORD = 'the-join-password'
const CREDENTIALS = [`--join-user=${PASSWORD}`, `--join-password=${PASSWORD}`]

/** Relays a port to another. @returns a function that gives what has been sent to it */
async function record(scope: Scope, port: number, targetPort: number): Promise<() => string> {
  let sent = ''
  const relay = createServer((socket) => {
    const target = connect(targetPort, '127.0.0.1')
    socket.on('data', (data: Buffer) => (sent += data.toString('latin1')))
    socket
      .on('error', () => target.destroy())
      .pipe(target)
      .on('error', () => socket.destroy())
      .pipe(socket)
  })
  freeAfter(scope, () => void relay.close())
  await once(relay.listen(port, '127.0.0.1'), 'listening')
  return () => sent
}

/** Starts a cluster of one member. */
async function startCluster(scope: Scope, settings: Settings, hasAuth: boolean, program: ServerProgram) {
  const deployment = new Deployment(scope, settings)
  const [client = 0, peer = 0, relayed = 0] = await reservePorts(scope, 3)
  const sentToPeerPort = await record(scope, relayed, peer)
  const flags = ['--strict-reconfig-check=false']
  const first = await deployment.create({ program, ports: { client, peer }, flags }, relayed)
  await first.start()
  const admin = new GrpcClient(first.endpoint, settings.client === 'plain' ? undefined : deployment.admin)
  freeAfter(scope, () => admin.close())
  if (hasAuth) {
    await addUser(admin, PASSWORD, 'root')
    await enableAuth(admin)
  }
  const createJoiner = async (options: ServerOptions) => {
    const joiner = await deployment.create({ name: 'm2', ...options })
    const initialCluster = [first, joiner].map(({ cluster }) => cluster!.initialCluster).join()
    joiner.cluster = { ...joiner.cluster, initialCluster, state: 'auto' }
    return joiner
  }
  return { deployment, admin, createJoiner, sentToPeerPort }
}

const cases: readonly (Settings & { readonly hasAuth: boolean })[] = [
  { client: 'plain', peer: 'plain', hasAuth: false },
  { client: 'plain', peer: 'plain', hasAuth: true },
  { client: 'TLS', peer: 'plain', hasAuth: false },
  { client: 'TLS', peer: 'plain', hasAuth: true },
  { client: 'TLS', peer: 'allowed names', hasAuth: true }, // the chart
  { client: 'certificates', peer: 'plain', hasAuth: false },
  { client: 'certificates', peer: 'plain', hasAuth: true },
  { client: 'certificates', peer: 'auto TLS', hasAuth: true },
  { client: 'certificates', peer: 'the same CA', hasAuth: false }, // kubeadm
  { client: 'allowed names', peer: 'the same CA', hasAuth: true },
  { client: 'allowed names', peer: 'allowed names', hasAuth: true },
  { client: 'a CRL', peer: 'their own CA', hasAuth: true },
]

for (const [title, joining, running] of [
  ['this build joins this build', ours, ours],
  ['this build joins the previous release', ours, previous],
  ['the previous release joins this build', previous, ours],
] as const) {
  const skip = (joining === undefined || running === undefined) && 'ETCD_TS_PREVIOUS is not set'
  void describe(title, { concurrency: 2, skip }, () => {
    for (const { hasAuth, ...settings } of cases)
      void test(`clients: ${settings.client}; peers: ${settings.peer}; authentication: ${hasAuth}`, async (t) => {
        const { deployment, admin, createJoiner, sentToPeerPort } = await startCluster(
          t,
          settings,
          hasAuth,
          running!,
        )
        // Without --trusted-ca-file, only this can verify the client URL to which the password has to go.
        const needsCa = hasAuth && settings.client === 'TLS' && settings.peer === 'plain'
        const env = needsCa ? { SSL_CERT_FILE: deployment.clientCa.file } : {}
        const joiner = await createJoiner({ program: joining!, env, flags: CREDENTIALS })
        await joiner.start(SOON_MS)
        await eventually('two voters', SOON_MS, async () => {
          const { members } = await admin.call(etcdserverpb.ClusterService.MemberList, {})
          return members.filter(({ isLearner }) => !isLearner).length === 2 || undefined
        })
        const loginRequest = etcdserverpb.AuthService.Authenticate.request.encode({
          name: PASSWORD,
          password: PASSWORD,
        })
        const isExposed = sentToPeerPort().includes(Buffer.from(loginRequest).toString('latin1'))
        assert.equal(isExposed, hasAuth && settings.client === 'plain')
      })
  })
}

void test('a member that cannot verify the client URLs says which settings it needs', async (t) => {
  const { createJoiner, sentToPeerPort } = await startCluster(t, { client: 'TLS', peer: 'plain' }, true, ours)
  const joiner = await createJoiner({ flags: CREDENTIALS })
  await startWaiting(joiner, /--trusted-ca-file.*SSL_CERT_FILE.*less protected than the client URLs/)
  assert.ok(!sentToPeerPort().includes(PASSWORD))
})

const etcd34 = findEtcd('3.4')?.server
void test(
  'a member joins etcd 3.4, which lists its members for anybody, through the client URLs',
  { skip: skipWithout(etcd34, 'etcd 3.4') },
  async (t) => {
    const settings = { client: 'certificates', peer: 'plain' } as const
    const { createJoiner, sentToPeerPort } = await startCluster(t, settings, true, etcd34!)
    await (await createJoiner({ flags: CREDENTIALS })).start(SOON_MS)
    const login = etcdserverpb.AuthService.Authenticate.request.encode({ name: PASSWORD, password: PASSWORD })
    assert.ok(!sentToPeerPort().includes(Buffer.from(login).toString('latin1')))
  },
)
