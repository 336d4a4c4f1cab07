// The image does not run as root, but etcd's does, and so its volumes belong to root.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, chownSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ServerProcess, findEtcd, makeTempDir, ourServer, skipWithout, tier } from '@etcd-ts/testkit'

const USER = 1000
/** Changes the user only after Node has started, which may be installed in root's home directory. */
const BECOME_USER = `data:text/javascript,process.setgroups([]);process.setgid(${USER});process.setuid(${USER})`
const [node, ...args] = ourServer().command
const program = { ...ourServer(), command: [node!, `--import=${BECOME_USER}`, ...args] }
const skip =
  spawnSync(node!, [...program.command.slice(1), '--version']).status !== 0 &&
  'needs root, and a checkout that other users can read'
const etcd = findEtcd('3.7')?.server

interface Case {
  readonly name: string
  /** Fills the directory `top`, which is root's. The data directory is `top/my data/m1`. */
  readonly prepare?: (places: { top: string; dataDir: string; t: TestContext }) => unknown
  /** The path that the advice names, below `top`. */
  readonly obstacle: string
  readonly flags?: (top: string) => string[]
  readonly options?: object
}

function give(...paths: string[]): void {
  for (const path of paths) chownSync(path, USER, USER)
}

function makeDirectory(path: string, mode = 0o755): void {
  mkdirSync(path, { recursive: true })
  chmodSync(path, mode)
}

async function runAsRoot(t: TestContext, dataDir: string, program = ourServer()): Promise<void> {
  makeDirectory(dataDir, 0o700)
  await (await ServerProcess.start(t, { program, dataDir })).kill()
}

const DATA = 'my data/m1'
const ofEtcd = { skip: skip || skipWithout(etcd, 'etcd 3.7') }
const cases: readonly Case[] = [
  { name: "a missing directory below root's", obstacle: '' },
  { name: "root's empty directory", prepare: ({ dataDir }) => makeDirectory(dataDir), obstacle: DATA },
  {
    name: 'a directory that etcd wrote as root',
    prepare: ({ t, dataDir }) => runAsRoot(t, dataDir, etcd),
    obstacle: DATA,
    options: ofEtcd,
  },
  ...(['etcd', 'etcd-ts'] as const).flatMap((writer) =>
    [
      'member',
      'member/wal',
      'member/snap',
      'member/snap/db',
      'member/wal/0000000000000000-0000000000000000.wal',
    ].map((path): Case => ({
      name: `${path} that ${writer} wrote as root`,
      async prepare({ t, dataDir }) {
        await runAsRoot(t, dataDir, writer === 'etcd' ? etcd : undefined)
        execFileSync('chown', ['-R', `${USER}:${USER}`, dataDir])
        execFileSync('chown', ['-R', '0:0', join(dataDir, path)])
      },
      obstacle: join(DATA, path),
      options: {
        ...(writer === 'etcd' && ofEtcd),
        ...tier('long', writer + path !== 'etcd-tsmember/snap/db'),
      },
    })),
  ),
  {
    name: 'a parent that only root may enter',
    prepare: ({ top }) => makeDirectory(join(top, 'my data'), 0o700),
    obstacle: 'my data',
    options: tier('long'),
  },
  {
    name: "a link to root's directory",
    prepare({ top, dataDir }) {
      for (const name of ['my data', 'volume']) makeDirectory(join(top, name))
      symlinkSync('../volume', dataDir)
    },
    obstacle: DATA,
    options: tier('long'),
  },
  {
    name: "root's directory with --peer-auto-tls",
    prepare: ({ dataDir }) => makeDirectory(dataDir),
    flags: () => ['--peer-auto-tls'],
    obstacle: DATA,
    options: tier('long'),
  },
  {
    name: "a --wal-dir below root's directory",
    prepare({ dataDir }) {
      makeDirectory(dataDir)
      give(dataDir)
    },
    flags: (top) => [`--wal-dir=${join(top, 'logs', 'wal')}`],
    obstacle: '',
  },
]

for (const { name, prepare, obstacle, flags, options } of cases)
  void test(
    `the advice for ${name} names the owner, and its command works`,
    { skip, ...options },
    async (t) => {
      const top = makeTempDir(t)
      const [dataDir, bystander] = [join(top, DATA), join(top, 'bystander')]
      chmodSync(top, 0o755)
      writeFileSync(bystander, '')
      await prepare?.({ top, dataDir, t })
      const server = await ServerProcess.create(t, { program, dataDir, flags: flags?.(top) ?? [] })
      server.spawn()
      assert.equal((await server.exit()).code, 1)
      const { error, advice } = JSON.parse(server.log.lines.at(-1)!) as { error: string; advice: string }
      assert.match(error, /permission denied/i)
      assert.ok(
        advice.includes(`: ${join(top, obstacle)} is owned by root (uid 0), but etcd runs as uid ${USER};`),
        `${error}\n${advice}`,
      )
      assert.match(advice, /docker run --user 0, runAsUser: 0/)

      execFileSync('sh', ['-c', /`(.*)`/.exec(advice)![1]!])
      await server.start()
      assert.deepEqual([statSync(top).uid, statSync(bystander).uid], [0, 0])
    },
  )
