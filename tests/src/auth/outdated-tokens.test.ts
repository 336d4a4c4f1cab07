// What a JWT can still do after a change to users or roles has outdated it.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { etcdserverpb, v3electionpb, v3lockpb } from '@etcd-ts/api'
import {
  GrpcClient,
  HttpClient,
  ManualScope,
  ServerProcess,
  eventually,
  freeAfter,
  repositoryRoot,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn } from './users.ts'

const { KVService, LeaseService } = etcdserverpb
const keyFile = join(repositoryRoot, 'packages', 'server', 'testdata', 'localhost.key')

void describe('an outdated JWT', () => {
  const scope = new ManualScope()
  let root: GrpcClient
  let http: HttpClient
  let changes = 0

  async function outdateTokens(): Promise<void> {
    await addRole(root, `role${++changes}`, [])
    root.token = await signIn(root, 'root')
  }

  after(() => scope.end())
  before(async () => {
    const flags = [QUICK_PASSWORDS, `--auth-token=jwt,priv-key=${keyFile},sign-method=HS256`]
    const server = await ServerProcess.start(scope, { flags })
    root = new GrpcClient(server.endpoint)
    http = new HttpClient(server.clientUrl)
    freeAfter(scope, () => root.close())
    freeAfter(scope, () => http.close())
    await addRole(root, 'role', [['READWRITE', 'k', 'l']])
    await addUser(root, 'alice', 'role')
    await enableAuth(root)
  })

  for (const method of [v3lockpb.LockService.Lock, v3electionpb.ElectionService.Campaign])
    void test(`leaves no key behind when it fails ${method.path}`, async () => {
      const name = Buffer.from(`k${method.path}`)
      const queue = { key: name, rangeEnd: Buffer.from(`k${method.path}0`) }
      const keys = async (): Promise<number> => (await root.call(KVService.Range, queue)).count
      const owner = Buffer.from(`k${method.path}/owner`)
      await root.call(KVService.Put, { key: owner })
      const { ID: lease } = await root.call(LeaseService.LeaseGrant, { TTL: 60n })
      const options = { metadata: { token: await signIn(root, 'alice') } }
      const waiting = root.bytes(method.path, method.request.encode({ name, lease }), options)
      const failed = assert.rejects(waiting, /revision of auth store is old/)
      await eventually('the waiter', 5000, async () => ((await keys()) === 2 ? true : undefined))
      await outdateTokens()
      await root.call(KVService.DeleteRange, { key: owner })
      await failed
      assert.equal(await keys(), 0)
    })

  void test('renews and reads leases with keys only for the root role', async () => {
    const { ID } = await root.call(LeaseService.LeaseGrant, { TTL: 60n })
    await root.call(KVService.Put, { key: Buffer.from('k'), lease: ID })
    const tokens = { root: await signIn(root, 'root'), alice: await signIn(root, 'alice') }
    await outdateTokens()
    for (const path of ['keepalive', 'timetolive', 'leases']) {
      const body = JSON.stringify({ ID: String(ID), keys: true })
      const ask = async (authorization: string): Promise<string> =>
        (await http.post(`/v3/lease/${path}`, body, { authorization })).body
      assert.match(await ask(tokens.root), new RegExp(`"ID":"${ID}"`), path)
      assert.match(await ask(tokens.alice), /revision of auth store is old/, path)
    }
  })
})
