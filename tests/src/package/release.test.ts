/** `npm run release`, in repositories that each test makes from this checkout's files. */
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { gzipSync } from 'node:zlib'
import { makeTempDir, repositoryRoot, tier } from '@etcd-ts/testkit'

interface Bill {
  readonly components: readonly {
    readonly name: string
    readonly version: string
    readonly purl: string
    readonly properties: readonly { readonly value: string }[]
  }[]
  readonly dependencies: readonly { readonly dependsOn: readonly string[] }[]
}

const load = (name: string): Promise<unknown> =>
  import(pathToFileURL(join(repositoryRoot, 'scripts', 'release', name)).href)
const { readRelease } = (await load('versions.mjs')) as { readRelease: (root: string) => object }
const { billOfMaterials } = (await load('sbom.mjs')) as { billOfMaterials: (root: string) => Bill }
const { checkNoLeaks } = (await load('checks.mjs')) as {
  checkNoLeaks: (directory: string, machine: { registry: string; buildDirectory: string }) => void
}

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8')
const { version } = JSON.parse(read(repositoryRoot, 'package.json')) as { version: string }
const CHART = 'charts/etcd-ts/Chart.yaml'
const SOURCE = 'packages/api/src/generated/version.ts'
const VERSIONED = ['package.json', 'package-lock.json', 'CHANGELOG.md', CHART, SOURCE]

class Repository {
  readonly root: string

  constructor(t: TestContext, paths = VERSIONED) {
    this.root = makeTempDir(t)
    for (const path of paths) cpSync(join(repositoryRoot, path), join(this.root, path), { recursive: true })
    this.git('init')
    this.commit()
  }

  git(...args: string[]): void {
    const env = { PATH: process.env['PATH'] }
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com']
    execFileSync('git', [...author, ...args], { cwd: this.root, env, stdio: 'pipe' })
  }

  commit(): void {
    this.git('add', '.')
    this.git('commit', '--allow-empty', '-m', 'test')
  }

  edit(path: string, from: string | RegExp, to: string): void {
    writeFileSync(join(this.root, path), read(this.root, path).replace(from, to))
    this.commit()
  }

  /** Replaces the changelog's sections. */
  describe(heading: string, notes: string): void {
    this.edit('CHANGELOG.md', /^## [^]*/m, `## ${heading}\n\n${notes}\n\n## 0.0.1 (2020-01-01)\n\nOlder.\n`)
  }
}

void test('the versions of this checkout agree', (t) => {
  assert.doesNotThrow(() => readRelease(new Repository(t).root))
})

void test("the notes of a release are the changelog's first section", (t) => {
  const repository = new Repository(t)
  repository.describe(`${version} (2030-01-02)`, '### Server\n\nNewer.')
  repository.git('tag', `v${version}`)
  assert.deepEqual(readRelease(repository.root), { version, notes: '### Server\n\nNewer.\n', isTagged: true })
})

const refusals: readonly (readonly [string, (repository: Repository) => void, RegExp])[] = [
  [
    'a new file',
    ({ root }) => writeFileSync(join(root, 'new'), ''),
    /commit, stash or remove them\.\n +\?\? new/,
  ],
  ['a changed file', ({ root }) => writeFileSync(join(root, CHART), `${read(root, CHART)}\n`), / M charts/],
  [
    'another version in the lock file',
    (r) => r.edit('package-lock.json', version, '9.9.9'),
    /9\.9\.9.*npm install/,
  ],
  ['another version in the programs', (r) => r.edit(SOURCE, version, '9.9.9'), /9\.9\.9.*generate-api/],
  ['another chart version', (r) => r.edit(CHART, /^version.*/m, 'version: 9.9.9'), /9\.9\.9.*`version`/],
  [
    'another appVersion',
    (r) => r.edit(CHART, /^appVersion.*/m, 'appVersion: 9.9.9'),
    /9\.9\.9.*`appVersion`/,
  ],
  ['another version in the changelog', (r) => r.describe('9.9.9', 'New.'), /CHANGELOG.md has 9\.9\.9/],
  ['an empty section', (r) => r.describe(version, ''), /is empty/],
  ['the tag of another version', (r) => r.git('tag', 'v9.9.9'), /git tag -d v9\.9\.9/],
  [
    'a version that is already tagged',
    (r) => {
      r.git('tag', `v${version}`)
      r.commit()
    },
    /the tag of another commit/,
  ],
  [
    'a tag without a date',
    (r) => {
      r.describe(`${version} (unreleased)`, 'New.')
      r.git('tag', `v${version}`)
    },
    /has no date/,
  ],
]
for (const [name, change, message] of refusals) {
  void test(`a release is refused for ${name}`, (t) => {
    const repository = new Repository(t)
    change(repository)
    assert.throws(() => readRelease(repository.root), message)
  })
}

void test('the bill of materials lists what is bundled and what is installed, and no build tool', () => {
  const { components, dependencies } = billOfMaterials(repositoryRoot)
  const bundled = components.filter(({ properties }) => properties[0]?.value === 'true')
  const notices = read(repositoryRoot, 'dist', 'THIRD-PARTY-NOTICES.txt').match(/(?<=-{80}\n\n)\S+ \d\S+/g)
  assert.deepEqual(new Set(bundled.map(({ name, version }) => `${name} ${version}`)), new Set(notices))
  const names = components.map(({ name }) => name)
  for (const name of ['lmdb', 'ws', 'ffi-rs', '@yuuang/ffi-rs-linux-arm64-gnu', '@lmdb/lmdb-darwin-arm64'])
    assert.ok(names.includes(name), name)
  for (const name of ['typescript', 'esbuild', 'msgpackr']) assert.ok(!names.includes(name), name)
  assert.deepEqual(
    new Set(dependencies.flatMap(({ dependsOn }) => dependsOn)),
    new Set(components.map(({ purl }) => purl)),
  )
})

void test("an archive must not name the machine's mirror or build directory", (t) => {
  const directory = makeTempDir(t)
  const check = (content: string, registry = 'https://mirror.example/npm/'): void => {
    writeFileSync(join(directory, 'a.tgz'), gzipSync(content))
    checkNoLeaks(directory, { registry, buildDirectory: '/build/here' })
  }
  check('https://registry.npmjs.org/ws', 'https://registry.npmjs.org/')
  assert.throws(() => check('http://mirror.example/ws'), /a\.tgz contains mirror\.example/)
  assert.throws(() => check('"http://mirror.ex\\\nample/ws"'), /a\.tgz contains mirror\.example/)
  assert.throws(() => check('/build/here/dist'), /a\.tgz contains \/build\/here/)
})

void test(
  'npm run release makes and checks all files, and leaves none after a refusal',
  tier('long'),
  (t) => {
    const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
      cwd: repositoryRoot,
      encoding: 'utf8',
    })
    const paths = listed.split('\0').filter((path) => path !== '' && existsSync(join(repositoryRoot, path)))
    const { root } = new Repository(t, paths)
    const release = () =>
      spawnSync('npm', ['run', 'release', '--', '--image=registry.example/etcd'], {
        cwd: root,
        encoding: 'utf8',
      })
    const { status, stderr } = release()
    assert.equal(status, 0, stderr)

    const cwd = join(root, 'dist', 'release')
    const chart = `etcd-ts-chart-${version}.tgz`
    const files = ['RELEASE-NOTES.md', `etcd-ts-${version}.cdx.json`, `etcd-ts-${version}.tgz`, chart]
    files.push(`etcd-ts-client-${version}.tgz`)
    const arch = process.arch === 'x64' ? 'amd64' : process.arch
    files.push(...['deb', 'rpm', 'tar.gz'].map((format) => `etcd-ts-v${version}-linux-${arch}.${format}`))
    const standalone = `etcd-ts-standalone-v${version}-linux-${arch}`
    files.splice(-3, 0, `${standalone}.tar.gz`)
    assert.deepEqual(readdirSync(cwd).toSorted(), [...files, 'SHA256SUMS'].toSorted())
    const output = (command: string, ...args: string[]): string =>
      execFileSync(command, args, { cwd, encoding: 'utf8', env: { ...process.env, LC_ALL: 'C' } })
    assert.equal(output('sha256sum', '-c', 'SHA256SUMS'), files.map((name) => `${name}: OK\n`).join(''))
    output('tar', '-xf', `${standalone}.tar.gz`, `${standalone}/etcdctl`)
    assert.match(output(`${standalone}/etcdctl`, 'version'), /^etcdctl version/)
    assert.match(output('tar', '-xOf', chart, 'etcd-ts/values.yaml'), /repository: registry\.example\/etcd\n/)

    writeFileSync(join(root, 'new'), '')
    const refused = release()
    assert.equal(refused.status, 1)
    assert.match(refused.stderr, /The checkout has changes/)
    assert.ok(!existsSync(cwd))
  },
)
