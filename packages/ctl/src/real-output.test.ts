// Under `--output-version=3.7`, both tools print what the real ones of 3.7 print. Each side runs the same cases on its own
// fresh member. The members use the same ports in turn, so they have the same IDs, revisions and hashes.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { cpSync, rmSync } from 'node:fs'
import { suite, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcClient,
  type Scope,
  ServerProcess,
  cleanEnvironment,
  eventually,
  findEtcd,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  reservePort,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { run as etcdctl } from './main.ts'
import { MemoryIo } from './testing/memory-io.ts'
import { type OutputCase, ctlCases, plainCtlCases, plainUtlCases, utlCases } from './testing/output-cases.ts'
import { readCommands } from './testing/read-help.ts'
import { type ToolResult, WAIT_MS } from './testing/workbench.ts'
import { run as etcdutl } from './utl/main.ts'

const { AlarmAction, AlarmType, ClusterService, LeaseService, MaintenanceService } = etcdserverpb
const release = findEtcd('3.7')
const FORMATS = ['simple', 'json', 'fields', 'table']
const SETTING = '--output-version=3.7'

type Tool = 'etcdctl' | 'etcdutl'
type Side = (tool: Tool, args: readonly string[], step?: OutputCase) => Promise<ToolResult>

function spawned([program, ...args]: readonly string[], step?: OutputCase): Promise<ToolResult> {
  return new Promise((resolve) => {
    const child = execFile(
      program!,
      args,
      { env: cleanEnvironment(), timeout: WAIT_MS },
      (_, stdout, stderr) => resolve({ code: child.exitCode ?? -1, stdout, stderr }),
    )
    let printed = ''
    child.stdout!.on('data', (text: string) => {
      printed += text
      if (step?.until?.test(printed) === true) child.kill('SIGINT')
    })
    child.stdin!.end(step?.stdin)
  })
}

const real: Side = (tool, args, step) => spawned([release![tool], ...args], step)

/** Runs in this process, to save hundreds of start-ups, except for commands whose streams only an exit ends. */
const ours: Side = async (tool, args, step) => {
  if (/^(watch|lock|elect) /.test(step?.line ?? ''))
    return spawned([...ourCtlCommand(), SETTING, ...args], step)
  const io = new MemoryIo({ ETCDCTL_OUTPUT_VERSION: '3.7' }, step?.stdin)
  const chunks: Buffer[] = []
  io.out = (chunk) => void chunks.push(Buffer.from(chunk))
  const code = await { etcdctl, etcdutl }[tool](args, io)
  return { code, stdout: Buffer.concat(chunks).toString(), stderr: io.stderr }
}

/** What differs between two runs of the real tools, by command. */
const MASKS: readonly (readonly [command: RegExp, varying: RegExp, mask: string])[] = [
  [/^(defrag|endpoint health)/, /[\d.]+[mµ]?s\b/g, '<time>'],
  [/^endpoint health/, /([ ─])\1+/g, '$1'],
  [/^lease timetolive a1/, /(?<=remaining\(|"ttl":|"TTL" : )\d+/g, '<ttl>'],
  [
    /^(lease grant|lock|elect|member (add|update|remove))/,
    /\b\d{17,20}\b|(?<="(ID|lease)":)\d+/g,
    '<decimal>',
  ],
  [/^(lease grant|lock|elect|member (add|update|remove))/, / *\b[\da-f]{12,16}\b/g, '<hex>'],
  [/^(lock|elect)/, /(?<="key":")[^"]+|(?<=\\x2f).+/g, '<key>'],
  // Members are ordered by ID, and that of a new one is random.
  [/^member (add|update)/, /(?<="members":\[)(\{[^}]*"isLearner":true\}),(\{[^}]*\})/g, '$2,$1'],
  [/^member add/, /(m2=[^,"]+),([^"]+)/g, '$2,$1'],
  // Go's protobuf library picks one or two spaces from a hash of the executable.
  [/^alarm/, / +alarm:/g, ' alarm:'],
]

/** A result without log lines, the usage text and what varies. */
function comparable({ line }: OutputCase, { code, stdout, stderr }: ToolResult): string {
  const errors = stderr
    .replaceAll(/^(\{"level":|20\d\d-).*\n/gm, '')
    .replace(/^(Usage|NAME):\n(?:(?!Error: ).*\n)*/m, '<usage>\n')
  return MASKS.reduce(
    (text, [command, varying, mask]) => (command.test(line) ? text.replaceAll(varying, mask) : text),
    `$ ${line}\nexit code ${code}\n${stdout}stderr:\n${errors}`,
  )
}

function wordsOf({ line }: OutputCase, values: Readonly<Record<string, string | undefined>>): string[] {
  return line.split(' ').map((word) => word.replace(/\$(\w+)/, (_, name: string) => values[name]!))
}

async function assertSame(transcript: (side: Side) => Promise<string[]>): Promise<void> {
  const expected = await transcript(real)
  const differing = (await transcript(ours)).flatMap((text, at) =>
    text === expected[at] ? [] : `--- ours ${text}--- 3.7 ${expected[at]}`,
  )
  assert.ok(differing.length === 0, differing.join('\n'))
}

async function compareCtl(
  scope: Scope,
  cases: readonly OutputCase[],
  format: readonly string[],
): Promise<void> {
  const ports = { client: await reservePort(scope), peer: await reservePort(scope) }
  const values = { DIR: makeTempDir(scope, 'output'), DEAD: `http://127.0.0.1:${await reservePort(scope)}` }
  await assertSame(async (side) => {
    const flags = [
      '--bcrypt-cost=4',
      '--unsafe-no-fsync',
      '--heartbeat-interval=20',
      '--election-timeout=200',
    ]
    const server = await ServerProcess.start(scope, {
      program: release!.server,
      name: '成员 é',
      ports,
      flags,
    })
    const grpc = new GrpcClient(server.endpoint)
    freeAfter(scope, () => grpc.close())
    await eventually(
      'the storage version',
      WAIT_MS,
      async () => (await grpc.call(MaintenanceService.Status, {})).storageVersion === '3.7.0' || undefined,
    )
    for (const ID of [0xa1n, 0xa2n]) await grpc.call(LeaseService.LeaseGrant, { ID, TTL: 900n })
    const globals = [
      `--endpoints=${server.endpoint}`,
      '--dial-timeout=60s',
      '--command-timeout=60s',
      ...format,
    ]
    const results: string[] = []
    for (const step of cases) {
      if (step.raisesAlarm)
        await grpc.call(MaintenanceService.Alarm, {
          action: AlarmAction.ACTIVATE,
          memberID: 0xabn,
          alarm: AlarmType.NOSPACE,
        })
      const members = /\$(SELF|LEARNER)/.test(step.line)
        ? (await grpc.call(ClusterService.MemberList, {})).members
        : []
      const ids = Object.fromEntries(
        members.map(({ ID, isLearner }) => [isLearner ? 'LEARNER' : 'SELF', ID.toString(16)]),
      )
      results.push(
        comparable(step, await side('etcdctl', [...globals, ...wordsOf(step, { ...values, ...ids })], step)),
      )
    }
    await server.kill()
    return results
  })
}

void suite('the output of 3.7', { skip: skipWithout(release, 'etcd 3.7') ?? false, concurrency: 2 }, () => {
  void test('every command has a case', async () => {
    for (const [tool, cases] of [
      ['etcdctl', [...ctlCases, ...plainCtlCases]],
      ['etcdutl', [...utlCases, ...plainUtlCases]],
    ] as const) {
      const commands = (await readCommands(release![tool])).map(({ words }) => words.join(' '))
      assert.ok(commands.some((command) => command.startsWith('snapshot ')))
      // Help texts are our own.
      const missing = commands.filter(
        (command) =>
          !['', 'help', 'options'].includes(command) &&
          !cases.some(({ line }) => `${line} `.startsWith(`${command} `)),
      )
      assert.deepEqual(missing, [])
    }
  })

  for (const format of FORMATS) {
    void test(`etcdctl -w ${format}`, tier('long', format === 'fields' || format === 'table'), (t) =>
      compareCtl(t, ctlCases, ['-w', format]),
    )
    void test(`etcdctl -w ${format} --hex`, tier('long'), (t) =>
      compareCtl(t, ctlCases, ['-w', format, '--hex']),
    )
  }
  void test('the errors of etcdctl', (t) => compareCtl(t, plainCtlCases, []))

  // A snapshot of 3.5 has no storage version.
  for (const version of ['3.5', '3.7'] as const) {
    const program = findEtcd(version)?.server
    void test(
      `etcdutl on the files of ${version}`,
      { skip: skipWithout(program, `etcd ${version}`) ?? false, ...tier('long', version === '3.5') },
      async (t) => {
        const server = await ServerProcess.start(t, { program: program! })
        const original = makeTempDir(t, 'original')
        for (const line of [
          'put a 1',
          'put a 2',
          'put b 1',
          'put c 1',
          'del b',
          'snapshot save $DIR/saved.db',
        ]) {
          const { code } = await real('etcdctl', [
            `--endpoints=${server.endpoint}`,
            ...wordsOf({ line }, { DIR: original }),
          ])
          assert.equal(code, 0)
        }
        await server.stop()
        const DIR = makeTempDir(t, 'output')
        const cases = FORMATS.flatMap((format) =>
          utlCases.map(({ line }) => ({ line: `${line} -w ${format}` })),
        )
        await assertSame(async (side) => {
          const results: string[] = []
          for (const step of [...cases, ...plainUtlCases]) {
            rmSync(DIR, { recursive: true })
            cpSync(original, DIR, { recursive: true })
            results.push(
              comparable(
                step,
                await side('etcdutl', wordsOf(step, { DIR, DATA: server.dataDir, VERSION: version })),
              ),
            )
          }
          return results
        })
      },
    )
  }
})

void test('an unknown output version is rejected, as a flag and as a variable', async () => {
  for (const run of [etcdctl, etcdutl]) {
    for (const [args, env] of [
      [['--output-version=3.8'], {}],
      [[], { ETCDCTL_OUTPUT_VERSION: '3.8' }],
    ] as const) {
      const io = new MemoryIo(env)
      assert.equal(await run(['version', ...args], io), 128)
      assert.match(io.stderr, /^Error: unknown output version "3.8": set .* to 3.7/)
    }
  }
})

void test('the value of another flag is not taken for the flag', async () => {
  for (const flag of ['--password', '-w'])
    assert.equal(await etcdctl(['get', flag, '--output-version=x', '--help'], new MemoryIo()), 0)
})

void test('the flag applies to a usage error that precedes it', async () => {
  for (const setting of [[SETTING], SETTING.split('=')]) {
    const io = new MemoryIo()
    assert.equal(await etcdctl(['version', '--none', ...setting], io), 1)
    assert.equal(io.stdout, '')
  }
})
