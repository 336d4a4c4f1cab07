// What a member logs when it cannot start. etcd also exits with 1, except that it panics on a corrupt database.
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { ManualScope, type ServerOptions, ServerProcess, makeTempDir, reservePort } from '@etcd-ts/testkit'

const scope = new ManualScope()
after(() => scope.end())
let running: ServerProcess
before(async () => {
  running = await ServerProcess.start(scope)
})

/** A new data directory with one file, which is of no known format. */
function directoryWith(folder: string, name: string): string {
  const dataDir = makeTempDir(scope)
  mkdirSync(join(dataDir, 'member', folder), { recursive: true })
  writeFileSync(join(dataDir, 'member', folder, name), 'x'.repeat(10_000))
  return dataDir
}

const missing = join(makeTempDir(scope), 'missing', 'file')

const cases: Record<
  string,
  [options: () => ServerOptions | Promise<ServerOptions>, message: string, advice: RegExp]
> = {
  'a busy port': [
    () => ({ flags: [`--listen-client-urls=${running.clientUrl}`] }),
    'failed to listen',
    /stop the process that uses this address/,
  ],
  'a missing certificate': [
    async () => ({
      flags: [
        `--listen-client-urls=https://127.0.0.1:${await reservePort(scope)}`,
        `--cert-file=${missing}`,
        `--key-file=${missing}`,
      ],
    }),
    'failed to load the TLS configuration',
    /check the file/,
  ],
  'a missing key for tokens': [
    () => ({ flags: [`--auth-token=jwt,sign-method=RS256,priv-key=${missing}`] }),
    'failed to set up authentication tokens',
    /--auth-token/,
  ],
  'a file in place of the data directory': [
    () => ({ dataDir: join(directoryWith('', 'file'), 'member', 'file') }),
    'failed to open the data directory',
    /--data-dir/,
  ],
  'a damaged database': [
    () => ({ dataDir: directoryWith('snap', 'db') }),
    'failed to open the data directory',
    /etcdutl recover/,
  ],
  'a space after a comma in the initial cluster': [
    () => ({ cluster: { initialCluster: 'm0=http://127.0.0.1:1, m1=http://127.0.0.1:2' } }),
    'failed to bootstrap the cluster',
    /has the names "m0", " m1"; remove the spaces/,
  ],
  'a name that the initial cluster lacks': [
    () => ({ cluster: { initialCluster: `other=${running.peerUrl}` } }),
    'failed to bootstrap the cluster',
    /--name/,
  ],
  'a member that was not added': [
    async () => {
      const ports = { client: await reservePort(scope), peer: await reservePort(scope) }
      const initialCluster = `m1=${running.peerUrl},m2=http://127.0.0.1:${ports.peer}`
      return { name: 'm2', ports, cluster: { initialCluster, state: 'existing' } }
    },
    'failed to join the cluster',
    /etcdctl member add/,
  ],
}

for (const [name, [options, message, advice]] of Object.entries(cases)) {
  void test(`${name} is logged as "${message}"`, async (t) => {
    const server = await ServerProcess.create(t, await options())
    server.spawn()
    assert.equal((await server.exit()).code, 1)
    const line = JSON.parse(server.log.lines.at(-1)!) as Record<string, string>
    assert.deepEqual([line['level'], line['msg']], ['fatal', message], line['error'])
    assert.match(line['advice'] ?? '', advice)
  })
}
