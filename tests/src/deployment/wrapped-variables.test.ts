// Some tools leave the quotes or the Windows line endings of an env file in its values.
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ServerProcess, makeTempDir, tier } from '@etcd-ts/testkit'
import { SOON_MS, isOurs } from '../common/cluster-faults.ts'

/** Starts a member with the variables, in a directory that has `existing`. @returns its error, or undefined once it serves */
async function refusalOf(
  t: TestContext,
  env: Record<string, string>,
  existing: readonly string[],
): Promise<string | undefined> {
  const directory = makeTempDir(t, 'wrapped')
  for (const path of existing) mkdirSync(join(directory, path), { recursive: true })
  const files = (): string[] => readdirSync(directory, { recursive: true, encoding: 'utf8' })
  const before = files()
  const server = await ServerProcess.create(t, { env })
  const flags = server.arguments().filter((flag) => !/^--(name|data-dir|initial-cluster)=/.test(flag))
  const initialCluster = `--initial-cluster=${env['ETCD_NAME'] ?? 'default'}=${server.peerUrl}`
  server.arguments = () => [...flags, initialCluster]
  server.program = {
    ...server.program,
    command: ['sh', '-c', 'cd "$0" && exec "$@"', directory, ...server.program.command],
  }
  server.spawn()
  server.expectExit()
  await server.log.waitFor(/invalid configuration|ready to serve client requests/, { timeoutMs: SOON_MS })
  const refusal = server.log.lines.find((line) => line.includes('invalid configuration'))
  if (refusal === undefined) return undefined
  assert.equal((await server.exit()).code, 1)
  assert.deepEqual(files(), before)
  return refusal
}

// prettier-ignore
const cases: [name: string, env: Record<string, string>, existing: string[], isRefused: boolean, isLong?: boolean][] = [
  ['a data directory in quotes', { ETCD_DATA_DIR: '"data"' }, ['data/member'], true],
  ['a data directory with a line ending, which a script has created', { ETCD_DATA_DIR: 'data\r' }, ['data\r'], true],
  ['a name in quotes that names the directory', { ETCD_NAME: '"m1"' }, ['m1.etcd/member'], true],
  ['a WAL directory in quotes that exists without them', { ETCD_WAL_DIR: '"wal"' }, ['wal'], true],
  ['quotes around the name of a new member', { ETCD_NAME: '"m1"' }, [], false],
  ['quotes that its directories already have', { ETCD_DATA_DIR: '"data"', ETCD_WAL_DIR: '"wal"' }, ['"data"/member', '"wal"', 'wal'], false],
  ['quotes that its name and directory already have', { ETCD_NAME: '"m1"' }, ['"m1".etcd/member'], false, true],
  ['quotes around a name and a new WAL directory', { ETCD_NAME: '"m1"', ETCD_DATA_DIR: 'data', ETCD_WAL_DIR: '"wal"' }, [], false],
]

for (const [name, env, existing, isRefused, isLong = false] of cases)
  void test(
    `a member ${isRefused ? 'rejects' : 'starts with'} ${name}`,
    { skip: !isOurs, ...tier('long', isLong) },
    async (t) => {
      const refusal = await refusalOf(t, env, existing)
      if (isRefused) assert.match(refusal ?? '', RegExp(`line ending in ${Object.keys(env)[0]} would name`))
      else assert.equal(refusal, undefined)
    },
  )
