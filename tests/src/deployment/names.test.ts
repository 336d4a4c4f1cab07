// Host names, against a real name server and the system's files in a private namespace.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { makeTempDir, repositoryRoot, skipWithout } from '@etcd-ts/testkit'
import { PrivateHost, missingForPrivateHost } from './private-host.ts'

const missing = missingForPrivateHost()
const skip = skipWithout(missing === undefined, missing ?? '')

const RECORDS = [
  'up.test=127.0.0.1',
  'a.b=10.0.0.1',
  'a.b.svc.test=10.0.0.2',
  'short=10.0.0.3',
  '1.0.0.10.in-addr.arpa=four.test',
  `2.1.${'0.'.repeat(28)}d.f.ip6.arpa=six.test`,
]
/** A silent name outlasts the time limit of `PrivateHost.run`. */
const PATIENT = 'nameserver 127.0.0.1\nsearch a b c d e f\noptions timeout:30 attempts:5\n'

async function makeHost(t: TestContext, resolvConf: string, sources = 'files dns'): Promise<PrivateHost> {
  const directory = makeTempDir(t, 'names')
  const hosts = '127.0.0.1 localhost\n10.0.0.9 Full.peers.test short # comment\n'
  const host = await PrivateHost.make(t, {
    hosts,
    ipv6: true,
    programs: join(repositoryRoot, 'bin'),
    directory,
  })
  for (const [name, text] of Object.entries({
    'resolv.conf': resolvConf,
    'nsswitch.conf': `hosts: ${sources}\n`,
  })) {
    writeFileSync(join(directory, name), text)
    assert.equal((await host.run('mount', '--bind', name, `/etc/${name}`)).code, 0)
  }
  await host
    .start('node', fileURLToPath(new URL('name-server.js', import.meta.url)), ...RECORDS)
    .log.waitFor(/bound/)
  return host
}

/** Runs a script with our resolver as `ours`. It must exit by running out of work. */
async function check(host: PrivateHost, script: string): Promise<void> {
  const module = JSON.stringify(join(repositoryRoot, 'packages/platform/dist/dns/index.js'))
  const { code, stderr } = await host.run(
    'node',
    '-e',
    `import(${module}).then(async (ours) => { ${script} })`,
  )
  assert.equal(code, 0, stderr)
}

for (const [settings, sources] of [
  ['search ns.svc.test svc.test\noptions ndots:5', 'files dns'],
  ['domain svc.test', 'files dns'],
  ['', 'dns files'],
  ['', 'files'],
])
  void test(
    `names resolve as in the C library with ${JSON.stringify(settings)} and "${sources}"`,
    { skip },
    async (t) =>
      check(
        await makeHost(t, `nameserver 127.0.0.1\n${settings}\n`, sources),
        `for (const name of ['a.b', 'A.b.', 'short', 'full.PEERS.test', 'comment', 'localhost', '127.1', 'a..b'])
        assert.equal(
          await ours.lookupHost(name).then(String, String),
          await dns.promises.lookup(name).then(({ address }) => address, String),
        )`,
      ),
  )

void test('silent names delay neither another name nor the exit', { skip }, async (t) =>
  check(
    await makeHost(t, PATIENT, 'files mdns4_minimal [NOTFOUND=return] dns'),
    `const sockets = [1, 2, 3, 4].map((n) => ours.connectTo({ host: 'silent.test' + n, port: 1 }))
    for (const name of ['up.test', 'localhost']) assert.deepEqual(await ours.lookupHost(name), ['127.0.0.1'])
    for (const socket of sockets) socket.destroy()`,
  ),
)

void test('an address has all its names, behind a closed and a silent name server', { skip }, async (t) =>
  check(
    await makeHost(t, `nameserver 127.0.0.3\nnameserver 127.0.0.2\n${PATIENT}`),
    `const names = await Promise.all(['10.0.0.9', '10.0.0.1', 'fd00::12'].map((ip) => ours.lookupNames(ip)))
    assert.deepEqual(names, [['Full.peers.test', 'short'], ['four.test'], ['six.test']])`,
  ),
)

for (const scheme of ['http', 'https'])
  void test(
    `a member dials ${scheme} peers from its advertised address, despite silent names`,
    { skip },
    async (t) => {
      const host = await makeHost(t, PATIENT)
      assert.equal((await host.run('ip', 'addr', 'add', '10.0.0.9/32', 'dev', 'lo')).code, 0)
      const peer = host.start(
        'node',
        '-e',
        `net.createServer((s) => console.log('from', s.remoteAddress)).listen(2390, '127.0.0.1', () => console.log('bound'))`,
      )
      await peer.log.waitFor(/bound/)
      const own = 'http://10.0.0.9:2380'
      const others = ['silent1', 'silent2', 'up'].map((name) => `${name}=${scheme}://${name}.test:2390`)
      host.start(
        'etcd',
        '--name=a',
        `--initial-advertise-peer-urls=${own}`,
        `--initial-cluster=a=${own},${others.join()}`,
        '--feature-gates=SetMemberLocalAddr=true',
      )
      await peer.log.waitFor(/from 10\.0\.0\.9/)
    },
  )
