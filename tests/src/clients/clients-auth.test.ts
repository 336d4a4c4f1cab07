// Popular clients authenticate, and are held to their user's permissions.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { after, before, describe, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import {
  GrpcClient,
  ManualScope,
  ServerProcess,
  findGoProgram,
  freeAfter,
  reservePort,
  skipWithout,
} from '@etcd-ts/testkit'
import { Etcd3 } from 'etcd3'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth } from '../auth/users.ts'
import { python } from './python.ts'

const run = promisify(execFile)
const file = (name: string): string =>
  fileURLToPath(new URL(`../../../packages/server/testdata/${name}`, import.meta.url))

const goClient = findGoProgram('3.5', 'sign-in')

const PYTHON_CLIENT = `
import sys, etcd3
# It sends tokens over TLS alone.
client = etcd3.client(host='localhost', port=int(sys.argv[1]), ca_cert=sys.argv[2], timeout=60, user='alice', password='alice')
client.put('own/a', 'one')
assert client.get('own/a')[0] == b'one'
with client.lock('own/lock', ttl=10): pass
for forbidden in (lambda: client.get('other'), lambda: client.put('other', 'x'), lambda: list(client.get_all())):
    try: forbidden()
    except Exception as error: assert 'permission denied' in str(error), error
    else: raise AssertionError('not refused')
print('done')
`

void describe('clients of etcd with a user', () => {
  const scope = new ManualScope()
  let port: number

  after(() => scope.end())
  before(async () => {
    port = await reservePort(scope)
    const plain = `http://127.0.0.1:${port}`
    const flags = [
      QUICK_PASSWORDS,
      `--listen-client-urls=${plain},https://127.0.0.1:${port}`,
      `--advertise-client-urls=${plain}`,
      `--cert-file=${file('localhost.crt')}`,
      `--key-file=${file('localhost.key')}`,
    ]
    await ServerProcess.start(scope, { flags })
    const grpc = new GrpcClient(`127.0.0.1:${port}`)
    freeAfter(scope, () => grpc.close())
    await addRole(grpc, 'own', [
      ['READWRITE', 'own/', 'own0'],
      ['READWRITE', '/locks/own/', '/locks/own0'], // where Python's etcd3 keeps its locks
    ])
    await addUser(grpc, 'alice', 'own')
    await enableAuth(grpc)
  })

  void test("Python's etcd3", { skip: skipWithout(python, 'a Python with etcd3') ?? false }, async () => {
    const { stdout } = await run(python ?? '', ['-c', PYTHON_CLIENT, String(port), file('localhost.crt')])
    assert.equal(stdout, 'done\n')
  })

  for (const { scheme, authority } of [
    { scheme: 'http', authority: [] },
    { scheme: 'https', authority: [file('localhost.crt')] },
  ])
    void test(
      `etcd's Go client, ${scheme}`,
      { skip: skipWithout(goClient, "etcd's Go client") ?? false },
      async () => {
        const endpoint = `${scheme}://localhost:${port}`
        const { stdout } = await run(goClient ?? '', [endpoint, 'alice', 'alice', ...authority])
        assert.equal(stdout, 'one\nPUT\n')
      },
    )

  void test("npm's etcd3", async (t) => {
    const auth = { username: 'alice', password: 'alice' }
    const client = new Etcd3({ hosts: `http://127.0.0.1:${port}`, auth })
    freeAfter(t, () => client.close())
    await client.put('own/js').value('one')
    assert.equal(await client.get('own/js').string(), 'one')
    await assert.rejects(client.get('other').string(), /permission denied/)
    await assert.rejects(client.getAll().strings(), /permission denied/)
    const lock = await client.lock('own/lock js').acquire()
    await lock.release()
  })
})
