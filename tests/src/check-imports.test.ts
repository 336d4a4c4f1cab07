import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

/** Checks packages that hold these files alone, by path below `packages`. @returns what is found, by line */
function check(root: string, files: Readonly<Record<string, string>>): string[] {
  for (const [path, text] of Object.entries(files)) {
    const file = join(root, 'packages', path)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text)
  }
  const { stderr } = spawnSync(
    process.execPath,
    [join(repositoryRoot, 'scripts', 'check-imports.mjs'), root],
    { encoding: 'utf8' },
  )
  return stderr.split('\n').filter((line) => line !== '')
}

for (const { name, files, faults } of [
  {
    name: 'a folder of server may import from below',
    files: { 'server/src/member/a.ts': "import '../common/b.ts'\nimport { b } from '../common/b.ts'\n" },
    faults: [],
  },
  {
    name: 'a folder of server may not import from above',
    files: { 'server/src/consensus/a.ts': "import {\n  type b,\n} from '../api/b.ts'\n" },
    faults: ['packages/server/src/consensus/a.ts imports api/b.ts, which is in a higher layer'],
  },
  {
    name: 'only compat/ and membership/ compare versions',
    files: {
      'server/src/state-machine/apply/a.ts': 'isAtLeast(version, 8)\n',
      'server/src/common/compat/a.ts': 'version.minor\n',
    },
    faults: [
      'packages/server/src/state-machine/apply/a.ts compares versions: add a rule to compat/rules.ts instead',
    ],
  },
  {
    name: 'self-healing is reached only through its index, and apply reads no flags',
    files: {
      'server/src/member/a.ts':
        "import { b } from '../self-healing/index.ts'\nimport { c } from '../self-healing/c.ts'\n",
      'server/src/state-machine/apply/a.ts': "import { b } from '../../common/config/b.ts'\n",
    },
    faults: [
      'packages/server/src/member/a.ts imports self-healing/c.ts, but only index.ts of that layer is public',
      'packages/server/src/state-machine/apply/a.ts imports common/config/b.ts, but the result of an entry must not depend on flags',
    ],
  },
  {
    name: 'the directories of one layer may not import each other in a loop',
    files: {
      'server/src/api/http/a.ts': "import { b } from '../rpc/b.ts'\n",
      'server/src/api/rpc/c.ts': "import { d } from '../http/d.ts'\n",
    },
    faults: [
      'packages/server/src/api/http/a.ts imports rpc/b.ts, which creates a cycle between directories',
      'packages/server/src/api/rpc/c.ts imports http/d.ts, which creates a cycle between directories',
    ],
  },
  {
    name: 'a new folder of server needs a layer',
    files: { 'server/src/attic/a.ts': '' },
    faults: ['server/src/attic has no layer in scripts/check-imports.mjs'],
  },
  {
    name: 'folders of a package may not import each other in a loop',
    files: {
      'mvcc/src/watch/a.ts': "import { b } from '../b.ts'\n",
      'mvcc/src/b.ts': "export * from './watch/a.ts'\n",
    },
    faults: [
      'import cycle: packages/mvcc/src/b.ts -> packages/mvcc/src/watch/a.ts -> packages/mvcc/src/b.ts',
      'packages/mvcc/src/b.ts imports watch/a.ts, which creates a cycle between directories',
      'packages/mvcc/src/watch/a.ts imports b.ts, which creates a cycle between directories',
    ],
  },
  {
    name: 'a type-only import can close a cycle, but a shared dependency is none',
    files: {
      'wal/src/a.ts': "import { b } from './b.ts'\nimport { d } from './d.ts'\n",
      'wal/src/b.ts': "import { c } from './c.ts'\nimport { d } from './d.ts'\n",
      'wal/src/c.ts': "import type { B } from './b.ts'\n",
      'wal/src/d.ts': '',
    },
    faults: ['import cycle: packages/wal/src/b.ts -> packages/wal/src/c.ts -> packages/wal/src/b.ts'],
  },
  {
    name: 'a package may not depend on one above it',
    files: { 'raft/package.json': '{ "dependencies": { "@etcd-ts/server": "*" } }' },
    faults: ['raft may not depend on server'],
  },
]) {
  void test(name, (t) => {
    const manifests = Object.fromEntries(
      Object.keys(files).map((path) => [`${path.split('/')[0]}/package.json`, '{}']),
    )
    const root = makeTempDir(t)
    mkdirSync(join(root, 'tests'))
    assert.deepEqual(check(root, { ...manifests, ...files }).toSorted(), faults)
  })
}
