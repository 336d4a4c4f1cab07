import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

const FILES = {
  'package.json': '{ "scripts": { "bench": "" } }',
  'docs/README.md': '[A page](there.md)',
  'docs/there.md': '# A page\n\n## What `it` says, briefly\n',
  'packages/wal/src/frame.ts': '// docs/there.md has the layout.\n',
  'packages/wal/src/frame.test.ts': '',
}

function check(t: TestContext, files: Record<string, string>): { status: number | null; stderr: string } {
  const root = makeTempDir(t)
  for (const [path, content] of Object.entries({ ...FILES, ...files })) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), content)
  }
  const checker = join(repositoryRoot, 'scripts', 'check-docs.mjs')
  return spawnSync(process.execPath, [checker, root], { encoding: 'utf8' })
}

for (const { name, text, missing } of [
  {
    name: 'links, paths and commands that fit',
    text: `[page](docs/there.md#what-it-says-briefly) and [site](https://example.org/docs/gone.md): \`src/frame.ts\`,
      packages/*/src/frame.ts, packages/wal/src/frame.test.ts; npm run bench; npm test -- wal/src/frame`,
    missing: [],
  },
  { name: 'a dead link', text: '[page](docs/gone.md)', missing: ['docs/gone.md'] },
  { name: 'a dead anchor', text: '[page](docs/there.md#gone)', missing: ['docs/there.md#gone'] },
  {
    name: 'a path in the text',
    text: 'See packages/wal/src/gone.ts.',
    missing: ['packages/wal/src/gone.ts'],
  },
  { name: 'the end of a path', text: 'See `src/gone.ts`.', missing: ['src/gone.ts'] },
  { name: 'a test', text: 'Type npm test -- gone', missing: ['gone'] },
  { name: 'a script', text: 'Type npm run gone', missing: ['gone'] },
]) {
  void test(`the lint reports what a page names in vain: ${name}`, (t) => {
    const { status, stderr } = check(t, { 'README.md': text })
    assert.equal(stderr, missing.map((name) => `README.md names ${name}, which is not there\n`).join(''))
    assert.equal(status, missing.length > 0 ? 1 : 0)
  })
}

void test('the lint reports a page that is not in the index', (t) => {
  const { status, stderr } = check(t, {
    'docs/README.md': '[A page](there.md), [more](more/README.md)',
    'docs/more/README.md': '[Listed](listed.md)',
    'docs/more/listed.md': '',
    'docs/more/unlisted.md': '',
  })
  assert.equal(stderr, 'docs/more/unlisted.md is missing from docs/README.md\n')
  assert.equal(status, 1)
})

void test('the lint reports the commands that break when pasted into zsh', (t) => {
  const broken = [
    "npm start  # the member's log follows",
    '# Then:',
    'curl http://127.0.0.1:2379/health?serializable=true',
    'etcdctl --endpoints=[::1]:2379 get a',
    'etcd --cors=*',
    'etcdctl put a =b',
  ]
  const sound = [
    `curl 'http://[::1]:2379/health?serializable=true' -H "A: # b?" \\? a#b`,
    '[ $? = 0 ] && mv etcd* ${PREFIX##*/}',
  ]
  const block = (language: string, text: string): string => `  \`\`\`${language}\n  ${text}\n  \`\`\`\n`
  const { status, stderr } = check(t, {
    'README.md': [
      ...[...broken, ...sound].map((line) => block('sh', line)),
      block('', 'ls # all'),
      block('console', '$ ls \\\n  a?\n  # output?'),
      block('yaml', 'a: [b] # c'),
    ].join('\n'),
  })
  assert.deepEqual(stderr.match(/(?<=breaks in zsh: ).*/g), [...broken, 'ls # all', 'a?'])
  assert.equal(status, 1)
})
