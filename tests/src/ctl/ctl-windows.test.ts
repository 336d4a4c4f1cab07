// etcdctl on Node for Windows, against a member on Linux.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, readdirSync } from 'node:fs'
import { type AddressInfo, type Socket, createServer } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { Etcd } from '@etcd-ts/client'
import { ServerProcess, freeAfter, makeTempDir, repositoryRoot } from '@etcd-ts/testkit'
import { type Outcome, Wine, windowsPath, withWine } from '../common/wine.ts'

const bin = (name: string): string => join(repositoryRoot, 'bin', name)

void test('etcdctl works on Windows', withWine, async (t) => {
  const wine = new Wine(t)
  const server = await ServerProcess.start(t)
  const etcd = new Etcd({ endpoints: server.clientUrl })
  freeAfter(t, () => etcd.close())
  const cwd = makeTempDir(t)
  const env = { ETCDCTL_ENDPOINTS: server.clientUrl }
  const run = (args: readonly string[], input = ''): Promise<Outcome> =>
    wine.node([windowsPath(bin('etcdctl')), ...args], { cwd, env, input })
  const output = async (line: string, input = ''): Promise<string> => {
    const { status, stdout, stderr } = await run(line.split(' '), input)
    assert.equal(status, 0, stderr)
    return stdout
  }

  await t.test('help, keys, transactions and the cluster', async () => {
    assert.match(await output('--help'), /snapshot restore/)
    assert.equal(await output('put /a/颜色 blue'), 'OK\n')
    assert.equal(await output('txn', '\r\nput /a/b 1\r\n\r\n\r\n'), 'SUCCESS\n\nOK\n')
    assert.equal(await output('get --prefix /a/'), '/a/b\n1\n/a/颜色\nblue\n')
    assert.match(await output('member list'), /started, m1/)
    assert.match(await output('doctor'), /Checked 1 member/)
  })

  await t.test('export, import and undo', async () => {
    const exported = await output('export /a/')
    await output('del --prefix /a/')
    await output('import - --apply', exported)
    const { revision } = await etcd.put('/a/b', '2')
    await output(`undo --prefix /a/ --rev ${revision - 1} --apply`)
    assert.equal(await output('get --prefix /a/'), '/a/b\n1\n/a/颜色\nblue\n')
  })

  await t.test('snapshot save, also over an earlier file', async () => {
    for (const value of ['small', 'large'.repeat(200_000)]) {
      const { revision } = await etcd.put('/b', value)
      assert.match(await output('snapshot save backup.db'), /^Snapshot saved at backup\.db\n/)
      const status = execFileSync(bin('etcdutl'), ['snapshot', 'status', 'backup.db'], { cwd })
      assert.equal(String(status).split(', ')[1], String(revision))
    }
    assert.deepEqual(readdirSync(cwd), ['backup.db'])
  })

  await t.test('the commands that need the storage engine refuse, and change nothing', async () => {
    const before = readFileSync(join(cwd, 'backup.db'))
    for (const line of ['status backup.db', 'restore backup.db', 'save --every 1h backups']) {
      const { status, stderr } = await run(['snapshot', ...line.split(' ')])
      assert.match(stderr, /Windows is not supported; use WSL 2/)
      assert.notEqual(status, 0)
    }
    assert.deepEqual(readdirSync(cwd), ['backup.db'])
    assert.deepEqual(readFileSync(join(cwd, 'backup.db')), before)
  })

  await t.test('lock passes on the key and the exit code of its command', async () => {
    const { status, stdout } = await run(['lock', 'a', '--', 'cmd', '/c', 'echo %ETCD_LOCK_KEY%& exit 7'])
    assert.match(stdout, /^a\/[0-9a-f]+\r\n$/)
    assert.equal(status, 7)
  })

  // The taskkill of Wine 8 rejects /t, so etcdctl kills only the command there, and not its children.
  await t.test('a lost lock terminates its command', async () => {
    const listener = createServer().listen(0, '127.0.0.1')
    freeAfter(t, () => void listener.close())
    await once(listener, 'listening')
    const command = `require('net').connect(${(listener.address() as AddressInfo).port}, '127.0.0.1')`
    const holder = run(['lock', 'b', '--', wine.nodePath, '--eval', command])
    const failed = holder.then(({ stderr }) => assert.fail(stderr))
    const [socket] = (await Promise.race([once(listener, 'connection'), failed])) as [Socket]
    const closed = new Promise((resolve) => socket.on('error', resolve).on('close', resolve).resume())
    await output('del --prefix b/')
    const { status, stderr } = await holder
    assert.match(
      stderr,
      /lock lost \(its key was deleted, or its lease revoked\); the command was terminated\n$/,
    )
    assert.equal(status, 1)
    await closed
  })
})
