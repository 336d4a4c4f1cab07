/** The package as users get it: packed, installed in an empty directory, and used from there. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { buildSync } from 'esbuild'
import {
  ManualScope,
  ServerProcess,
  makeTempDir,
  realServer,
  repositoryRoot,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { runtimesSuite } from './runtimes.ts'

const consoleFolder = join(repositoryRoot, 'dist', 'console')
const withoutPages = existsSync(consoleFolder) ? false : 'built without the console'

const scope = new ManualScope()
after(() => scope.end())
const packed = makeTempDir(scope)
/** The user's project. The space is deliberate, because real paths contain them. */
const project = join(packed, 'my project')

interface PackReport {
  readonly filename: string
  readonly files: readonly { readonly path: string }[]
}

function npm(args: readonly string[], cwd = project): string {
  return execFileSync('npm', [...args], { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
}

function pack(folder: string): PackReport {
  const report = npm(['pack', folder, '--json', '--pack-destination', packed], repositoryRoot)
  return (JSON.parse(report) as PackReport[])[0]!
}

function run(file: string, text: string, args: readonly string[] = []): string {
  writeFileSync(join(project, file), text)
  return execFileSync(process.execPath, [file, ...args], { cwd: project, encoding: 'utf8' })
}

function readJson<Content>(...path: string[]): Content {
  return JSON.parse(readFileSync(join(...path), 'utf8')) as Content
}

let whole: PackReport
let client: PackReport
let server: ServerProcess
const tarballs = (): string[] => [whole, client].map(({ filename }) => join(packed, filename))

before(async () => {
  // npm builds the modules first, by the script `prepack`.
  whole = pack('.')
  client = pack('./dist/client')
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{ "private": true }')
  npm(['install', '--prefer-offline', '--ignore-scripts', ...tarballs()])
  server = await ServerProcess.start(scope, {
    program: {
      title: 'the installed etcd',
      command: [process.execPath, join(project, 'node_modules', '.bin', 'etcd-ts')],
      readyLine: /ready to serve client requests/,
    },
  })
})

void test('the packages hold what they need and nothing else', () => {
  const paths = (report: PackReport): string[] => report.files.map(({ path }) => path).toSorted()
  const console = /^dist\/console\//
  assert.deepEqual(
    paths(whole)
      .filter((path) => console.test(path))
      .map((path) => path.replace(console, '')),
    existsSync(consoleFolder) ? readdirSync(consoleFolder).toSorted() : [],
  )
  assert.deepEqual(
    paths(whole).filter(
      (path) =>
        !console.test(path) && !/^(docs|examples|dist\/addons|dist\/client\/esm)\/|\.js\.map$/.test(path),
    ),
    [
      'ARCHITECTURE.md',
      'CHANGELOG.md',
      'CONTRIBUTING.md',
      'LICENSE',
      'NOTICE',
      'README.md',
      'SECURITY.md',
      'bin/embedded.js',
      'bin/etcd',
      'bin/etcd-test-cluster',
      'bin/etcdctl',
      'bin/etcdutl',
      'bin/exit.js',
      'bin/libc.js',
      'bin/package.json',
      'bin/process-name.js',
      'bin/program.js',
      'bin/signals.js',
      'bin/system.js',
      'dist/THIRD-PARTY-NOTICES.txt',
      'dist/client/diagnostics.d.ts',
      'dist/client/diagnostics.js',
      'dist/client/index.d.ts',
      'dist/client/index.js',
      'dist/client/otel.d.ts',
      'dist/client/otel.js',
      'dist/client/shared.d.ts',
      'dist/client/shared.js',
      'dist/client/web.d.mts',
      'dist/client/web.mjs',
      'dist/closer-worker.js',
      'dist/data-dir.js',
      'dist/disk-sync-worker.js',
      'dist/etcdctl-v2.js',
      'dist/etcdctl.js',
      'dist/etcdutl.js',
      'dist/export-worker.js',
      'dist/package.json',
      'dist/profiler.js',
      'dist/rewrite-worker.js',
      'dist/server.d.ts',
      'dist/server.js',
      'dist/stack-trace.js',
      'dist/tracing.js',
      'modules/diagnostics.mjs',
      'modules/index.mjs',
      'modules/otel.mjs',
      'package.json',
    ],
  )
  assert.deepEqual(
    paths(client).filter((path) => !path.startsWith('esm/')),
    [
      'LICENSE',
      'NOTICE',
      'README.md',
      'THIRD-PARTY-NOTICES.txt',
      'diagnostics.d.ts',
      'diagnostics.js',
      'index.d.ts',
      'index.js',
      'modules/diagnostics.mjs',
      'modules/index.mjs',
      'modules/otel.mjs',
      'otel.d.ts',
      'otel.js',
      'package.json',
      'shared.d.ts',
      'shared.js',
      'web.d.mts',
      'web.mjs',
    ],
  )
})

void test('the README of each package links to nothing that the package lacks', () => {
  for (const [directory, { files }] of [
    ['.', whole],
    ['dist/client', client],
  ] as const) {
    const page = readFileSync(join(repositoryRoot, directory, 'README.md'), 'utf8')
    const links = [...page.matchAll(/\]\(([^)#]+)/g)].map(([, link = '']) => link)
    const isPacked = (link: string): boolean => files.some(({ path }) => `${path}/`.startsWith(`${link}/`))
    assert.deepEqual(
      links.filter((link) => !/^[a-z]+:/.test(link) && !isPacked(link)),
      [],
    )
  }
})

void test('each bundle has its source map, and each package in it a licence notice', () => {
  const dist = join(project, 'node_modules', 'etcd-ts', 'dist')
  const notices = readFileSync(join(dist, 'THIRD-PARTY-NOTICES.txt'), 'utf8')
  const maps = readdirSync(dist)
    .filter((name) => name.endsWith('.js'))
    .map((name) => readFileSync(join(dist, `${name}.map`), 'utf8'))
  // A package's own source map may point to a hidden build directory beside it.
  const bundled = new Set(
    maps.flatMap((map) => map.match(/(?<=node_modules\/)(?:@[^/]+\/)?[^/@.][^/]*/g) ?? []),
  )
  assert.ok(bundled.has('ws'))
  if (!withoutPages) bundled.add('preact')
  for (const name of bundled) assert.match(notices, new RegExp(`^${name} \\d+\\.\\d+.*\\n\\n.`, 'm'))
})

void test('the installed member serves the console', { skip: withoutPages }, async () => {
  const page = await fetch(`${server.clientUrl}/ui/`)
  assert.match(await page.text(), /<script/)
})

void test('a build for browsers takes the client from the package', () => {
  const { outputFiles } = buildSync({
    stdin: { contents: "export { Etcd } from 'etcd-ts/web'", resolveDir: project },
    bundle: true,
    platform: 'browser',
    write: false,
  })
  assert.ok(outputFiles.length === 1)
})

void test('the client alone needs no other package and no script', () => {
  const path = join(repositoryRoot, 'dist', 'client', 'package.json')
  const manifest = JSON.parse(readFileSync(path, 'utf8')) as object
  for (const field of ['dependencies', 'optionalDependencies', 'scripts'])
    assert.ok(!(field in manifest), field)
  assert.ok(!existsSync(join(project, 'node_modules', '@opentelemetry')), 'the peer is optional')
})

void test('the client installs next to any version of the OpenTelemetry API', () => {
  // npm enforces the range of an optional peer too, even if the application never imports `otel`.
  const [api, application] = [makeTempDir(scope), makeTempDir(scope)]
  writeFileSync(join(api, 'package.json'), '{ "name": "@opentelemetry/api", "version": "1.0.0" }')
  writeFileSync(join(application, 'package.json'), '{ "private": true }')
  npm(['install', '--offline', '--install-links', api, join(packed, client.filename)], application)
  const installed = readJson<{ version: string }>(application, 'node_modules/@opentelemetry/api/package.json')
  assert.equal(installed.version, '1.0.0')
})

void test("the otel entry point uses the application's OpenTelemetry API", (t) => {
  const link = join(project, 'node_modules', '@opentelemetry')
  symlinkSync(join(repositoryRoot, 'node_modules', '@opentelemetry'), link)
  t.after(() => unlinkSync(link))
  for (const name of ['etcd-ts', '@etcd-ts/client']) {
    const source = `
      import { trace } from '@opentelemetry/api'
      import { Etcd } from '${name}'
      import otel, { instrument } from '${name}/otel'
      if (otel.instrument !== instrument) throw new Error('the default import differs')
      const span = trace.getTracer('').startSpan('')
      trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan: (name) => (console.log(name), span) }) })
      instrument()
      const etcd = new Etcd(process.argv[2])
      await etcd.put('traced', '')
      await etcd.close()`
    assert.equal(run('otel.mjs', source, [server.endpoint]), 'Put\n')
    const stdin = { contents: source, resolveDir: project }
    const { outputFiles } = buildSync({ stdin, bundle: true, platform: 'node', format: 'esm', write: false })
    assert.equal(run('otel.mjs', outputFiles[0]!.text, [server.endpoint]), 'Put\n')
  }
})

void test('no installed package has an install script, for which pnpm would fail', () => {
  const { packages } = readJson<{ packages: Record<string, { hasInstallScript?: boolean }> }>(
    project,
    'package-lock.json',
  )
  assert.deepEqual(
    Object.keys(packages).filter((name) => packages[name]!.hasInstallScript),
    [],
  )
})

void test('only the checkout has the script `prepare`, for which npm would warn', () => {
  const hasPrepare = (...path: string[]): boolean =>
    'prepare' in readJson<{ scripts: object }>(...path, 'package.json').scripts
  assert.deepEqual(
    [hasPrepare(repositoryRoot), hasPrepare(project, 'node_modules', 'etcd-ts')],
    [true, false],
  )
})

void test('the binaries of lmdb have the exact version of the code that is bundled and tested', () => {
  type Manifest = Record<'dependencies' | 'optionalDependencies', Record<string, string>> & {
    version: string
  }
  const lmdb = readJson<Manifest>(repositoryRoot, 'node_modules', 'lmdb', 'package.json')
  assert.equal(
    readJson<Manifest>(repositoryRoot, 'packages', 'backend', 'package.json').dependencies['lmdb'],
    lmdb.version,
  )
  assert.deepEqual(
    readJson<Manifest>(repositoryRoot, 'package.json').optionalDependencies,
    lmdb.optionalDependencies,
  )
})

void test("a member defragments and hashes a password where a FileHandle cannot sync, as under Yarn's Plug'n'Play", () => {
  const body = `
    import { open } from 'node:fs/promises'
    import { Client } from 'etcd-ts'
    import { startMember } from 'etcd-ts/server'
    const handle = await open('package.json')
    const fail = () => { throw new Error('Method not implemented.') }
    Object.assign(Object.getPrototypeOf(handle), { sync: fail, datasync: fail })
    await handle.close()
    const member = await startMember()
    const client = await Client.connect({ endpoints: member.endpoints })
    await client.maintenance.defragment(member.endpoints[0])
    await client.auth.userAdd({ name: 'user', password: 'secret' })
    client.close()
    await member.close()`
  assert.equal(run('defragment.mjs', body), '')
})

void test("a member's threads find their addons under Yarn's Plug'n'Play", tier('long'), () => {
  const cwd = makeTempDir(scope, 'yarn')
  writeFileSync(join(cwd, 'package.json'), '{ "private": true }')
  const env = {
    ...process.env,
    YARN_GLOBAL_FOLDER: join(cwd, 'global'),
    YARN_ENABLE_TELEMETRY: '0',
    YARN_NPM_REGISTRY_SERVER: npm(['config', 'get', 'registry']).trim(),
    NODE_EXTRA_CA_CERTS: process.env['npm_config_cafile'] ?? process.env['NODE_EXTRA_CA_CERTS'],
  }
  const yarn = (...args: string[]): string =>
    execFileSync('npx', ['--yes', '--package=@yarnpkg/cli-dist@4.18.1', 'yarn', ...args], {
      cwd,
      env,
      encoding: 'utf8',
    })
  yarn('add', `etcd-ts@file:${join(packed, whole.filename)}`)
  const program = `
    require('etcd-ts/server').startMember().then(async (member) => {
      const client = await require('etcd-ts').Client.connect({ endpoints: member.endpoints })
      await client.maintenance.defragment(member.endpoints[0])
      client.close()
      await member.close()
      console.log(typeof process.versions.pnp)
    })`
  assert.equal(yarn('node', '--eval', program), 'string\n')
})

void test('npm has nothing to correct in a package that it publishes', () => {
  for (const folder of [repositoryRoot, join(repositoryRoot, 'dist', 'client')]) {
    const copy = makeTempDir(scope)
    const manifest = readFileSync(join(folder, 'package.json'), 'utf8')
    writeFileSync(join(copy, 'package.json'), manifest)
    npm(['pkg', 'fix'], copy)
    assert.deepEqual(JSON.parse(readFileSync(join(copy, 'package.json'), 'utf8')), JSON.parse(manifest))
  }
})

void test('etcdctl and programs with import and with require talk to the installed member', () => {
  const etcdctl = join(project, 'node_modules', '.bin', 'etcdctl')
  const command = [etcdctl, '--endpoints', server.endpoint, 'put', 'greeting', 'hello']
  assert.equal(execFileSync(process.execPath, command, { encoding: 'utf8' }), 'OK\n')
  const body = `
    const client = await Client.connect({ endpoints: [process.argv[2]] })
    const { kvs } = await client.kv.range({ key: Buffer.from('greeting') })
    console.log(new TextDecoder().decode(kvs[0].value))
    client.close()`
  assert.equal(run('main.mjs', `import { Client } from 'etcd-ts'\n${body}`, [server.endpoint]), 'hello\n')
  const required = `const { Client } = require('etcd-ts')\n;(async () => {${body}})()`
  assert.equal(run('main.cjs', required, [server.endpoint]), 'hello\n')
})

void test('a program has a member of its own, from import and from require', () => {
  const body = `
    const member = await startMember()
    const etcd = new Etcd(member.endpoints)
    await etcd.put('greeting', 'hello')
    await etcd.close()
    const stale = await member.client().put('greeting', '', { ifRevision: 0 }).catch((error) => error)
    console.log(stale instanceof ConflictError, stale instanceof EtcdError, stale.current.value)
    const refused = await member.client().put('', '').catch((error) => error)
    console.log(refused.constructor.name) // stands above the stack trace
    console.log(refused.reason, member.client() instanceof Etcd, refused.constructor === EtcdError)
    await member.close()`
  const imported = `
    import { ConflictError, Etcd, EtcdError } from 'etcd-ts'
    import { startMember } from 'etcd-ts/server'
    ${body}`
  const output = 'true true hello\nEtcdError\nemptyKey true true\n'
  assert.equal(run('embedded.mjs', imported), output)
  const required = `
    const { ConflictError, Etcd, EtcdError } = require('etcd-ts')
    const { startMember } = require('etcd-ts/server')
    ;(async () => {${body}})()`
  assert.equal(run('embedded.cjs', required), output)
})

void test(
  'the diagnostics recognize the errors of the main module, such as that of a method that etcd lacks',
  { skip: skipWithout(realServer(), 'real etcd') ?? false },
  async (t) => {
    const etcd = await ServerProcess.start(t, { program: realServer()! })
    const source = `
      import { Client } from 'etcd-ts'
      import { usageOf } from 'etcd-ts/diagnostics'
      const client = Client.create({ endpoints: [process.argv[2]] })
      console.log((await usageOf(client, {})).historyUnknown)
      await client.close()`
    assert.equal(run('usage.mjs', source, [etcd.endpoint]), 'true\n')
  },
)

void test("Node has one copy of the client when it loads a bundler's entry point, as under Vitest 2", () => {
  const body = `
    import assert from 'node:assert/strict'
    import { createRequire } from 'node:module'
    const require = createRequire(import.meta.url)
    for (const name of ['etcd-ts', '@etcd-ts/client'])
      for (const path of ['', '/diagnostics']) {
        const { module } = require(name + '/package.json').exports['.' + path]
        const imported = await import('./node_modules/' + name + '/' + module)
        for (const [key, value] of Object.entries(require(name + path)))
          assert.ok(imported[key] === value && imported.default[key] === value, key)
      }`
  assert.equal(run('one-copy.mjs', body), '')
})

void test('a test has a cluster of its own', () => {
  const body = `
    import { Etcd } from 'etcd-ts'
    import { startCluster } from 'etcd-ts/testing'
    const cluster = await startCluster()
    await cluster.members[0].kill()
    console.log((await cluster.client().put('greeting', 'hello')).revision, cluster.client() instanceof Etcd)
    await cluster.close()`
  assert.equal(run('cluster.mjs', body), '2 true\n')
})

const runners = join(repositoryRoot, 'tests', 'runners', 'node_modules')
const skipRunners = skipWithout(existsSync(runners), 'Jest and Vitest (.ci/run installs them)') ?? false

for (const { file, command, skip } of [
  { file: 'node.test.mjs', command: ['--test'], skip: false },
  { file: 'vitest.test.mjs', command: ['node_modules/vitest/vitest.mjs', 'run'], skip: skipRunners },
  { file: 'jest.test.js', command: ['node_modules/jest/bin/jest.js'], skip: skipRunners },
]) {
  void test(`the example ${file} passes`, { skip, ...tier('long', !file.startsWith('node')) }, () => {
    copyFileSync(join(repositoryRoot, 'examples', 'testing', file), join(project, file))
    const runner = file.split('.')[0]!
    if (runner !== 'node') symlinkSync(join(runners, runner), join(project, 'node_modules', runner))
    // Node's runner does nothing below another.
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined }
    execFileSync(process.execPath, [...command, file], { cwd: project, env, encoding: 'utf8', stdio: 'pipe' })
  })
}

runtimesSuite(scope, project, tarballs)

const tsc = join(repositoryRoot, 'node_modules', 'typescript', 'bin', 'tsc')
/** The release whose `tsc --init` creates CommonJS projects, with a module resolution that ignores `exports`. */
const tsc5 = join(runners, 'typescript', 'bin', 'tsc')
const skipTsc5 = skipWithout(existsSync(tsc5), 'TypeScript 5 (.ci/run installs it)') ?? false

for (const [module, moduleResolution, file, skip, compiler] of [
  ['nodenext', 'nodenext', 'types.mts', false, tsc],
  ['nodenext', 'nodenext', 'types.cts', false, tsc],
  ['preserve', 'bundler', 'types.ts', false, tsc],
  ['commonjs', 'node10', 'types.ts', skipTsc5, tsc5],
] as const) {
  void test(
    `the types hold with ${moduleResolution} resolution in a ${file.slice(5)} file`,
    { skip, ...tier('long', compiler === tsc5) },
    () => {
      const source = `
      import { Client, type ClientOptions, type Etcd } from 'etcd-ts'
      import { type EmbeddedMember, startMember } from 'etcd-ts/server'
      import { startCluster } from 'etcd-ts/testing'
      import { usageOf } from 'etcd-ts/diagnostics'
      export { instrument } from 'etcd-ts/otel'
      export const examined: Parameters<typeof usageOf>[0] = Client.create({ endpoints: [] })
      export const options: ClientOptions = { endpoints: ['localhost:2379'] }
      export const answer: Promise<number> = Client.create(options).kv.range({ key: new Uint8Array(1) }).then(({ count }) => count)
      const read = async (etcd: Etcd): Promise<string | undefined> => (await etcd.get('color')).value
      export const ofMember = startMember({ dataDir: 'data' }).then((member: EmbeddedMember) => read(member.client()))
      export const ofCluster = startCluster({ members: 1, time: 'simulated' }).then((cluster) => read(cluster.client()))`
      writeFileSync(join(project, file), source)
      const flags = ['--noEmit', '--strict', '--target', 'es2023', '--skipLibCheck', 'false']
      const options = { cwd: project, encoding: 'utf8' } as const
      const resolution = ['--module', module, '--moduleResolution', moduleResolution]
      execFileSync(process.execPath, [compiler, ...flags, ...resolution, file], options)
    },
  )
}
