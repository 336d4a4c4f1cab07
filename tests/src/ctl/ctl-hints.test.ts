/** Causes each kind of failure, and checks what `probeEndpoint` finds and what etcdctl says on a terminal. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import { type AddressInfo, type Server, createServer } from 'node:net'
import { join } from 'node:path'
import { type TestContext, describe, test } from 'node:test'
import { createServer as createTlsServer } from 'node:tls'
import { type TlsOptions, probeEndpoint } from '@etcd-ts/client'
import {
  ClusterProcess,
  GrpcClient,
  type Scope,
  ServerProcess,
  type TlsFiles,
  eventually,
  findEtcd,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  ourUtlCommand,
  reservePort,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, enableAuth } from '../auth/users.ts'
import { type Draft, TRUE, commonNames, der, issue, keyOf, sequence } from '../certificates/issue.ts'
import { inTerminal, skipWithoutTerminal as skip } from './in-terminal.ts'
import { runTool } from './run-tool.ts'

/** A CA, and a certificate for 127.0.0.1 that is valid on these days from now. */
function certificates(scope: Scope, caName: string, days: Draft['days'] = [-1, 1]): TlsFiles {
  const draft = (name: string, id: string, value: Buffer): Draft => {
    const [subject, key] = [commonNames([name]), keyOf('P-256', name)]
    return {
      subject,
      key,
      version: 3,
      serial: 1,
      days: [-9, 9],
      hash: 'sha256',
      extensions: { [id]: { value } },
    }
  }
  const ca = draft(caName, '2.5.29.19', sequence(TRUE))
  const leaf = { ...draft('leaf', '2.5.29.17', sequence(der(0x87, Buffer.of(127, 0, 0, 1)))), days }
  const dir = makeTempDir(scope, 'tls')
  const files = { caFile: join(dir, 'ca'), certFile: join(dir, 'cert'), keyFile: join(dir, 'key') }
  writeFileSync(files.caFile, issue(ca, ca))
  writeFileSync(files.certFile, issue(leaf, ca))
  writeFileSync(files.keyFile, leaf.key.export({ type: 'pkcs8', format: 'pem' }))
  return files
}

function optionsOf({ caFile, certFile, keyFile }: TlsFiles): TlsOptions {
  return { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) }
}

async function kindAt(endpoint: string, tls?: TlsOptions): Promise<string | undefined> {
  return (await probeEndpoint(endpoint, { tls, signal: AbortSignal.timeout(30_000) }))?.kind
}

async function listening(scope: Scope, server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  freeAfter(scope, () => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Runs etcdctl on a terminal, and checks its exit code and everything that it prints. */
async function assertShows(
  t: TestContext,
  args: string,
  code: number,
  shown: RegExp,
  env = {},
): Promise<void> {
  const { screen, exited } = inTerminal(t, [...ourCtlCommand(), ...args.split(' ')], env)
  const actual = await exited
  assert.match(screen.lines.join('\n').replaceAll('\r', ''), shown)
  assert.equal(actual, code)
}

const SOON = '--command-timeout=500ms'
const etcd = findEtcd('3.7')?.server

void test(
  'a decimal lease ID gets its hexadecimal form as a hint, on a terminal only',
  { skip },
  async (t) => {
    const id = String(0x694d77aa9e38260fn)
    for (const command of ['lease revoke', 'put key value --lease'])
      await assertShows(
        t,
        `${command} ${id}`,
        128,
        /expecting ID in Hex\netcdctl: .* it is 694d77aa9e38260f\.$/,
      )
    await assertShows(t, `lease revoke ${2n ** 63n}`, 128, /expecting ID in Hex$/)
    assert.match((await runTool(ourCtlCommand(), 'lease', 'revoke', id)).stderr, /expecting ID in Hex\n$/)
  },
)

void test('a restore shows a space after a comma in --initial-cluster', { skip }, async (t) => {
  const args = [
    'snapshot',
    'restore',
    'none.db',
    '--name=b',
    '--initial-cluster=a=http://127.0.0.1:1, b=http://127.0.0.1:2',
  ]
  for (const command of [ourCtlCommand(), ourUtlCommand()])
    await inTerminal(t, [...command, ...args]).screen.waitFor(/has the names "a", " b"; remove the spaces/)
})

void describe('the cause of a failure', { concurrency: 3 }, () => {
  for (const [title, program] of [
    ['etcd-ts', ourServer()],
    ['etcd 3.7', etcd],
  ] as const) {
    const options = { skip: skip || (skipWithout(program, title) ?? false) }

    for (const version of ['TLS1.2', 'TLS1.3']) {
      void test(
        `${title} with ${version}`,
        { ...options, ...tier('long', title !== 'etcd-ts' && version === 'TLS1.2') },
        async (t) => {
          const files = certificates(t, 'ours')
          const flags = [`--tls-max-version=${version}`]
          const server = await ServerProcess.start(t, { program: program!, tls: files, flags })
          const good = optionsOf(files)
          const { ca } = good
          const foreign = optionsOf(certificates(t, 'theirs'))
          for (const [tls, kind] of [
            [good, undefined],
            [{ ...good, ca: undefined }, 'unknownCa'],
            [{ ...good, ca: foreign.ca }, 'unknownCa'],
            [{ ...good, serverName: 'other.test' }, 'wrongHost'],
            [{ ca }, 'clientCertificateMissing'],
            [{ ...foreign, ca }, 'clientCertificateRejected'],
            [optionsOf(certificates(t, 'ours', [-2, -1])), 'clientCertificateExpired'],
            [undefined, 'tlsRequired'],
          ] as const) {
            assert.equal(await kindAt(server.endpoint, tls), kind)
          }
        },
      )
    }

    void test(
      `${title} without a quorum, then paused`,
      { ...options, ...tier('long', title !== 'etcd-ts') },
      async (t) => {
        const cluster = await ClusterProcess.start(t, {
          program: program!,
          size: 2,
          flags: ['--heartbeat-interval=50', '--election-timeout=500'],
        })
        const [left, gone] = [cluster.members[0]!, cluster.members[1]!]
        assert.equal(await kindAt(`https://${left.endpoint}`), 'tlsUnsupported')
        assert.equal(await kindAt(`127.0.0.1:${left.server.peerPort}`), 'peerPort')
        await gone.kill()
        await eventually(
          'the loss of the leader',
          30_000,
          async () => (await kindAt(left.endpoint)) === 'noLeader' || undefined,
        )
        await assertShows(
          t,
          `--endpoints=${left.endpoint},${gone.endpoint} ${SOON} put a b`,
          1,
          new RegExp(`^Error: .*\netcdctl: there is no leader on ${left.endpoint}\\. .*doctor.*$`),
        )
        left.pause()
        await assertShows(
          t,
          `--endpoints=${left.endpoint},${gone.endpoint} ${SOON} endpoint health`,
          1,
          new RegExp(
            `cluster\netcdctl: no response from ${left.endpoint}, .*\netcdctl: nothing is listening on ${gone.endpoint} .*$`,
          ),
        )
      },
    )
  }

  void test('an expired server certificate', async (t) => {
    const files = certificates(t, 'ours', [-2, -1])
    const tls = createTlsServer(optionsOf(files) as { cert: Buffer; key: Buffer })
    assert.equal(await kindAt(await listening(t, tls), optionsOf(files)), 'serverCertificateExpired')
  })

  void test('servers that are not etcd', async (t) => {
    for (const [server, kind] of [
      [createHttpServer((_, response) => response.end('hello')), 'notEtcd'],
      [createHttp2Server((_, response) => response.end('hello')), 'notEtcd'],
      [
        createServer((socket) =>
          socket
            .on('error', () => undefined)
            .resume()
            .end('SSH-2.0-OpenSSH\r\n'),
        ),
        'notEtcd',
      ],
      [createServer((socket) => socket.destroy()), 'closed'],
    ] as const) {
      assert.equal(await kindAt(await listening(t, server)), kind)
    }
    assert.equal(await kindAt('127.0.0.1'), 'missingPort')
    assert.equal(await kindAt(`unix://${makeTempDir(t, 'socket')}/none`), 'refused')
  })

  void test('a name that does not resolve', { skip }, async (t) => {
    const preload = join(makeTempDir(t, 'dns'), 'no-dns.cjs')
    const error = "Object.assign(new Error(), { code: 'ENOTFOUND', syscall: 'getaddrinfo' })"
    writeFileSync(preload, `require('node:dns').lookup = (...args) => setImmediate(args.at(-1), ${error})`)
    const shown = /\netcdctl: cannot resolve the host name of etcd.localhost:2379 \(no such host\)\./
    await assertShows(t, `--endpoints=etcd.localhost:2379 ${SOON} get a`, 1, shown, {
      NODE_OPTIONS: `-r ${preload}`,
    })
  })

  void test('a closed port, for each way in which commands fail', { skip }, async (t) => {
    const endpoints = `--endpoints=127.0.0.1:${await reservePort(t)}`
    const shown =
      /^[^{].*deadline exceeded.*\netcdctl: nothing is listening on [\d.:]+ \(connection refused\)\. .*$/
    await assertShows(t, `${endpoints} ${SOON} endpoint status`, 1, shown)
    await assertShows(t, `${endpoints} --user=a:b --dial-timeout=500ms get a`, 2, shown)
    await assertShows(t, `${endpoints} ${SOON} snapshot save ${makeTempDir(t, 'save')}/db`, 5, shown)
    const piped = await runTool(ourCtlCommand(), endpoints, SOON, 'get', 'a')
    assert.equal(piped.stderr, 'Error: context deadline exceeded\n')
  })

  void test('a command that waits, a full store, and missing credentials', { skip }, async (t) => {
    const server = await ServerProcess.create(t, { flags: [QUICK_PASSWORDS, '--quota-backend-bytes=1000'] })
    const endpoints = `--endpoints=${server.endpoint}`
    const watch = inTerminal(t, [...ourCtlCommand(), endpoints, 'watch', 'a'])
    await watch.screen.waitFor(/^etcdctl: nothing is listening/)
    await server.start()
    await watch.screen.waitFor(/^etcdctl: connected to/)
    await watch.interrupt()
    const grpc = new GrpcClient(server.endpoint)
    freeAfter(t, () => grpc.close())
    await enableAuth(grpc)
    // The closed port is not the cause, and must not be named.
    const both = `${endpoints},127.0.0.1:${await reservePort(t)}`
    await assertShows(t, `${both} get a`, 1, /^Error: .*empty\netcdctl: authentication is enabled.*--user.*$/)
    await assertShows(t, `${endpoints} watch a`, 5, /\netcdctl: authentication is enabled/)
    const put = `${endpoints} --user=root:root put a ${'x'.repeat(2000)}`
    await assertShows(t, put, 1, /^Error: .*space exceeded\netcdctl: .*etcdctl doctor.*etcdctl du.*$/)
  })
})

void test('a full prefix has a hint', { skip }, async (t) => {
  const { endpoint } = await ServerProcess.start(t, { flags: ['--quota-prefix-bytes=/full/=10'] })
  const put = `--endpoints=${endpoint} --dial-timeout=60s --command-timeout=60s put /full/key value`
  await assertShows(t, put, 1, /was not applied. Run 'etcdctl du PREFIX'/)
})
