// The commands whose output has grown since etcdctl 3.4, compared with etcdctl 3.7.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, suite, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcClient,
  ManualScope,
  ServerProcess,
  type ServerProgram,
  eventually,
  findEtcd,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { type ToolRun, runTool, runWell } from './run-tool.ts'

const { AlarmAction, AlarmType, MaintenanceService } = etcdserverpb

const WAIT_MS = 120_000
const PATIENT = ['--dial-timeout=60s', '--command-timeout=60s']
const realCtl = findEtcd('3.7')?.etcdctl

/** For each of our status columns, its position in 3.7. */
const STATUS_COLUMNS = [0, 1, 2, 4, 8, 9, 10, 11, 12, 13, 3, 5, 6, 7, 14, 15]

/** The cells of the simple or the table format. 3.7 draws its tables with other characters. */
function cellsOf(text: string): string[][] {
  return text
    .split('\n')
    .filter((line) => /\w/.test(line))
    .map((line) => (/^[|│]/.test(line) ? line.split(/[|│]/).slice(1, -1) : line.split(', ')))
    .map((cells) => cells.map((cell) => cell.trim()))
}

/** @param version the cluster version to ask for and to wait for, so that the member reports the newer fields */
function describeServer(program: ServerProgram | undefined, title: string, version?: string): void {
  const skip = skipWithout(realCtl, 'etcdctl 3.7') ?? skipWithout(program, title) ?? false
  const options = { skip, ...tier('long', title !== 'etcd-ts') }
  void suite(`etcdctl prints what 3.7 prints about ${title}`, options, () => {
    const scope = new ManualScope()
    let endpoint: string
    let theirs: string[]
    let ours: string[]

    after(() => scope.end())
    before(async () => {
      const flags = [
        '--bcrypt-cost=4',
        ...(version === undefined ? [] : [`--cluster-version-max=${version}`]),
      ]
      endpoint = (await ServerProcess.start(scope, { program: program!, flags })).endpoint
      theirs = [realCtl!, `--endpoints=${endpoint}`, ...PATIENT]
      ours = [...ourCtlCommand(), `--endpoints=${endpoint}`, ...PATIENT]
      await runWell(theirs, 'put', 'key', 'value')
      await runWell(theirs, 'role', 'add', 'root')
      await eventually('the storage version', WAIT_MS, async () => {
        const fields = await runWell(theirs, 'endpoint', 'status', '-w', 'fields')
        return fields.includes(`"StorageVersion" : "${version ?? ''}`) || undefined
      })
    })

    /** Runs both programs, until the member has not changed between two runs of the real one. Durations are masked. */
    function both(...args: string[]): Promise<[ours: ToolRun, theirs: ToolRun]> {
      const run = async (command: readonly string[]): Promise<ToolRun> => {
        const result = await runTool(command, ...args)
        return { ...result, stdout: result.stdout.replaceAll(/(?<=took\W+)[\d.m]+[mµn]?s/gi, '<time>') }
      }
      return eventually('an idle member', WAIT_MS, async () => {
        const [first, own, second] = [await run(theirs), await run(ours), await run(theirs)]
        return isDeepStrictEqual(first, second) ? [own, first] : undefined
      })
    }

    async function same(...args: string[]): Promise<ToolRun> {
      const [own, real] = await both(...args)
      assert.deepEqual(own, real)
      return own
    }

    void test('endpoint status has the newer columns after the older ones', async () => {
      for (const format of ['simple', 'table']) {
        const [own, real] = await both('endpoint', 'status', '-w', format)
        const reordered = cellsOf(real.stdout).map((cells) => STATUS_COLUMNS.map((column) => cells[column]))
        assert.equal(cellsOf(real.stdout)[0]?.length, STATUS_COLUMNS.length)
        assert.deepEqual(cellsOf(own.stdout), reordered)
      }
      for (const format of ['json', 'fields']) await same('endpoint', 'status', '-w', format)
    })

    void test('endpoint hashkv', async () => {
      for (const format of ['simple', 'fields']) await same('endpoint', 'hashkv', '-w', format)
      const [own, real] = await both('endpoint', 'hashkv', '-w', 'table')
      assert.deepEqual(cellsOf(own.stdout), cellsOf(real.stdout))
    })

    void test('ETCDCTL_CLUSTER stands for --cluster, which overrides it', async () => {
      const printed = await runWell(['env', 'ETCDCTL_CLUSTER=true', ...ours], 'endpoint', 'hashkv')
      const withFlag = ['env', 'ETCDCTL_CLUSTER=false', ...ours]
      assert.equal(await runWell(withFlag, 'endpoint', 'hashkv', '--cluster'), printed)
      assert.equal(printed, await runWell(theirs, 'endpoint', 'hashkv', '--cluster'))
    })

    void test('snapshot save and defrag', async (t) => {
      assert.equal((await same('snapshot', 'save', join(makeTempDir(t, 'snapshot'), 'saved.db'))).code, 0)
      assert.equal((await same('defrag')).code, 0)
    })

    void test('the role root may read and write every key', async () => {
      assert.match((await same('role', 'get', 'root')).stdout, /<open ended>/)
    })

    void test('endpoint health needs no permission, and fails under an alarm', async (t) => {
      const health = ['--user=nobody:secret', 'endpoint', 'health']
      for (const user of ['root', 'nobody']) await runWell(theirs, 'user', 'add', `${user}:secret`)
      await runWell(theirs, 'user', 'grant-role', 'root', 'root')
      await runWell(theirs, 'auth', 'enable')
      assert.match((await same(...health)).stdout, /is healthy/)

      await runWell(theirs, '--user=root:secret', 'auth', 'disable')
      const grpc = new GrpcClient(endpoint)
      freeAfter(t, () => grpc.close())
      const alarm = { action: AlarmAction.ACTIVATE, memberID: 1n, alarm: AlarmType.NOSPACE }
      await grpc.call(MaintenanceService.Alarm, alarm)
      const { code, stderr } = await same('endpoint', 'health')
      assert.equal(code, 1)
      assert.match(stderr, /is unhealthy: failed to commit proposal: Active Alarm\(s\): NOSPACE \n/)
    })
  })
}

describeServer(ourServer(), 'etcd-ts', '3.7')
describeServer(findEtcd('3.4')?.server, 'etcd 3.4')
