// @schedule first
// Commands about members with real etcdctl and with ours, on clusters of real etcd and of ours. Texts, output
// streams and exit codes are the same, except for times, the ids of new members, and what 3.7 has added.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { after, before, describe, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { type AnyCodec, etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  ManualScope,
  type ServerProgram,
  eventually,
  findProgram,
  ourCtlCommand,
  ourServer,
  realServer,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { withoutAdditions } from './golden-additions.ts'

const WAIT_MS = 120_000
const FORMATS = ['simple', 'json', 'fields', 'table', 'protobuf'] as const
type Format = (typeof FORMATS)[number]

interface Answer {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

const real = realServer()
const realCtl = findProgram('etcdctl')

function run(command: readonly string[], args: readonly string[]): Promise<Answer> {
  const [program = '', ...words] = command
  return new Promise((resolve) => {
    const options = { encoding: 'latin1', timeout: 120_000 } as const
    const child = execFile(program, [...words, ...args], options, (_, stdout, stderr) => {
      resolve({ code: child.exitCode, stdout, stderr })
    })
  })
}

/**
 * Runs a command against a healthy cluster, retrying while it is rejected. A member rejects membership changes until
 * its peer connections are five seconds old, which may take a while after a start or on a busy machine.
 */
function runHealthy(command: readonly string[], args: readonly string[]): Promise<Answer> {
  return eventually(`a healthy cluster for ${args.join(' ')}`, WAIT_MS, async () => {
    const answer = await run(command, args)
    return answer.stderr.includes('etcdserver: unhealthy cluster') ? undefined : answer
  })
}

/**
 * The output without the parts that vary between runs, and without the duplicate `RaftTerm` that 3.4 prints in a
 * status.
 */
function masked({ code, stdout, stderr }: Answer, newId?: string): Answer {
  const id = newId === undefined ? /(?!)/g : new RegExp(` *${newId}|${BigInt(`0x${newId}`)}`, 'g')
  const mask = (text: string): string => {
    return text
      .replace(/^NAME:\n[^]*/, '<help>')
      .replaceAll(/^\{"level":.*\n/gm, '')
      .replaceAll(/(?<="RaftIndex" : \d+\n)"RaftTerm" : \d+\n/g, '')
      .replaceAll(id, ' <new>')
      .replaceAll(/\b[\d.]+(?:m|Â?µ)?s\b/g, '<time>')
      .replaceAll(/ +(<time>|TOOK) */g, ' $1 ')
      .replaceAll(/-{6,}/g, '<line>')
      .replaceAll(/http:\/\/127\.0\.0\.1:4\d{4}/g, '<url>')
  }
  return { code, stdout: sorted(mask(stdout)), stderr: sorted(mask(stderr)) }
}

/** Sorts the lines, because members are listed by id and health results in order of arrival. */
function sorted(text: string): string {
  return text
    .split('\n')
    .flatMap((line) => line.split(line.startsWith('ETCD_INITIAL_CLUSTER=') ? /[,"]/ : /[[{}\]]+,?/))
    .toSorted()
    .join('\n')
}

/** Protobuf messages as text, so that their ids can be masked. */
function readable(answer: Answer, codec: AnyCodec | undefined, format: Format): Answer {
  if (codec === undefined || format !== 'protobuf' || answer.code !== 0) return answer
  const message: unknown = codec.decode(Buffer.from(answer.stdout, 'latin1'))
  const text = JSON.stringify(message, (_, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value,
  )
  return { ...answer, stdout: text }
}

function describeCommands(program: ServerProgram | undefined, title: string): void {
  const skip = skipWithout(realCtl, 'etcdctl') ?? skipWithout(program, 'etcd')
  const isLong = title === 'real etcd'
  void describe(`etcdctl with members of ${title}`, { skip, ...tier('long', isLong) }, () => {
    const scope = new ManualScope()
    const programs = [[realCtl ?? ''], ourCtlCommand()]
    let cluster: ClusterProcess
    let leader: ClusterMember
    let follower: ClusterMember
    let lastPort = 40_000

    before(async () => {
      cluster = await ClusterProcess.start(scope, {
        ...(program !== undefined && { program }),
        // A long election timeout, because a new term would show in the output.
        flags: ['--heartbeat-interval=50', '--election-timeout=5000'],
      })
      leader = await cluster.leader()
      follower = (await cluster.followers())[0]!
      await cluster.settled()
    })
    after(() => scope.end())

    /**
     * Runs a command that changes nothing with both programs. An idle cluster still changes: a member's size grows when
     * its backend commits, some time after an entry. So a difference counts once real etcdctl repeats its own output.
     */
    async function same(
      endpoints: readonly string[],
      args: readonly string[],
      runOne: typeof run = runHealthy,
    ): Promise<void> {
      const all = [`--endpoints=${endpoints.join(',')}`, '--command-timeout=5s', ...args]
      const runReal = async (): Promise<Answer> => masked(await runOne(programs[0]!, all))
      const [ours, theirs] = await eventually('a cluster that does not change', WAIT_MS, async () => {
        const first = await runReal()
        const answer = await runOne(programs[1]!, all)
        const own = masked({ ...answer, ...withoutAdditions(args, answer) })
        const isFinal = isDeepStrictEqual(own, first) || isDeepStrictEqual(await runReal(), first)
        return isFinal ? [own, first] : undefined
      })
      assert.deepEqual(ours, theirs, args.join(' '))
    }

    for (const [i, format] of FORMATS.entries()) {
      void test(`reading commands, ${format}`, tier('long', !isLong && i > 0), async () => {
        const { endpoint } = i % 2 === 0 ? leader : follower
        await same([endpoint], ['member', 'list', '-w', format])
        await same([endpoint], ['endpoint', 'status', '--cluster', '-w', format])
        await same([endpoint], ['endpoint', 'health', '--cluster', '-w', format])
        await same([endpoint], ['endpoint', 'hashkv', '--cluster', '-w', format])
        await same(cluster.endpoints, ['endpoint', 'status', '-w', format])
      })
    }

    void test('refused commands', async () => {
      const { idHex, peerUrl } = leader
      const refusedUnasked = [
        ['add'],
        ['add', 'a', 'b', '--peer-urls=http://127.0.0.1:1'],
        ['add', 'a', 'http://127.0.0.1:1'],
        ['add', 'a'],
        ['add', 'a', '--peer-urls='],
        ['add', 'a', '--peer-urls=127.0.0.1:1'],
        ['add', 'a', '--peer-urls=http://127.0.0.1'],
        ['add', 'a', '--peer-urls=http://127.0.0.1:1,'],
        ['add', 'a', '--peer-urls=http://127.0.0.1:1/path'],
        ['remove'],
        ['remove', 'xyz'],
        ['remove', '0x1'],
        ['remove', '-1'],
        ['remove', '--', '-1'],
        ['remove', '11112222333344445'],
        ['update', idHex],
        ['update', idHex, '--peer-urls=bad'],
        ['promote'],
        ['promote', 'x'],
        ['promote', idHex, idHex],
      ]
      const refusedByMembers = [
        ['remove', '1234abcd'],
        ['remove', '0'],
        ['update', '1234abcd', '--peer-urls=http://127.0.0.1:1'],
        ['update', follower.idHex, `--peer-urls=${peerUrl}`],
        ['promote', '1234abcd'],
        ['promote', idHex],
        ['add', 'a', `--peer-urls=${peerUrl}`],
      ]
      for (const row of refusedUnasked) await same([leader.endpoint], ['member', ...row])
      for (const member of [leader, follower]) {
        for (const row of refusedByMembers) await same([member.endpoint], ['member', ...row])
      }
      await same([follower.endpoint], ['move-leader', follower.idHex])
      await same([leader.endpoint], ['move-leader', '1234abcd'])
      await same(cluster.endpoints, ['move-leader', '0'])
    })

    /**
     * With each etcdctl: adds a member, runs the commands to compare, and removes the member.
     *
     * @param args the arguments of `member add`; `<url>` stands for a new URL
     * @param between commands; `<new>` stands for the new member's id
     */
    async function compareAround(
      endpoint: string,
      format: Format,
      args: readonly string[],
      between: readonly (readonly string[])[],
    ): Promise<void> {
      const flags = [`--endpoints=${endpoint}`, '-w', format]
      const { MemberAddResponse, MemberListResponse } = etcdserverpb
      const all: Answer[][] = []
      for (const command of programs) {
        // A member's id is a hash of its URLs and the time in seconds, and no id is used twice.
        const url = `http://127.0.0.1:${++lastPort}`
        const addWords = args.map((word) => word.replace('<url>', url))
        const added = await runHealthy(command, [...flags, 'member', 'add', ...addWords])
        // The queried member may apply the change slightly later.
        const member = await eventually(`${args.join(' ')} (${added.stderr})`, WAIT_MS, async () =>
          (await cluster.memberList()).find(({ name }) => name === ''),
        )
        const newId = member.ID.toString(16)
        const answers = [masked(readable(added, MemberAddResponse, format), newId)]
        for (const words of [...between, ['member', 'remove', '<new>']]) {
          const filled = words.map((word) => word.replace('<new>', newId))
          const answer = await runHealthy(command, [...flags, ...filled])
          answers.push(masked(readable(answer, MemberListResponse, format), newId))
        }
        const gone = `waiting for the removal of ${newId}`
        await eventually(gone, WAIT_MS, async () =>
          (await cluster.memberList()).length === 3 ? true : undefined,
        )
        all.push(answers)
      }
      const [theirs, ours] = all
      assert.deepEqual(ours, theirs)
    }

    for (const [i, format] of FORMATS.entries()) {
      void test(`members are added and removed, ${format}`, tier('long', !isLong && i > 0), async () => {
        const member = i % 2 === 0 ? leader : follower
        await compareAround(
          member.endpoint,
          format,
          ['m9', '--peer-urls=<url>,http://localhost:1'],
          [
            ['member', 'list'],
            ['member', 'promote', '<new>'],
            ['member', 'update', '<new>', '--peer-urls=http://127.0.0.1:3'],
          ],
        )
      })

      void test(`learners are added and removed, ${format}`, tier('long', !isLong && i > 0), async () => {
        await compareAround(
          follower.endpoint,
          format,
          ['m9', '--learner', '--peer-urls=<url>'],
          [
            ['member', 'list'],
            ['member', 'promote', '<new>'],
            ['member', 'add', 'm10', '--learner', '--peer-urls=http://127.0.0.1:2'],
            ['move-leader', '<new>'],
          ],
        )
      })
    }

    void test('a learner is promoted, and leadership moves', async () => {
      const answers: Answer[] = []
      for (const command of programs) {
        const learner = await cluster.join({ learner: true })
        const promoted = await eventually('a learner in sync', WAIT_MS, async () => {
          const args = [`--endpoints=${follower.endpoint}`, 'member', 'promote', learner.idHex]
          const answer = await run(command, args)
          return answer.stderr.includes('in sync with leader') ? undefined : answer
        })
        answers.push(masked(promoted, learner.idHex))
        await cluster.remove(learner)
      }
      assert.deepEqual(answers[1], answers[0])

      for (const command of programs) {
        const from = await cluster.leader()
        const [to] = await cluster.followers()
        const moved = await run(command, [
          `--endpoints=${cluster.endpoints.join(',')}`,
          'move-leader',
          to!.idHex,
        ])
        assert.deepEqual(moved, {
          code: 0,
          stdout: `Leadership transferred from ${from.idHex} to ${to!.idHex}\n`,
          stderr: '',
        })
        assert.equal(await cluster.leader({ except: from }), to)
      }
    })

    void test('with one of three down', async () => {
      leader = await cluster.leader()
      const [up, down] = await cluster.followers()
      await down!.stop()
      for (const member of [leader, up!]) {
        await eventually('a member that knows', WAIT_MS, async () => {
          const args = [
            `--endpoints=${member.endpoint}`,
            'member',
            'add',
            'a',
            '--peer-urls=http://127.0.0.1:1',
          ]
          return (await run(programs[1]!, args)).stderr.includes('unhealthy cluster') ? true : undefined
        })
        const endpoints = [member.endpoint]
        await same(endpoints, ['member', 'add', 'a', '--peer-urls=http://127.0.0.1:1'], run)
        await same(endpoints, ['member', 'add', 'a', '--learner', '--peer-urls=http://127.0.0.1:1'], run)
        await same(endpoints, ['member', 'remove', member.idHex], run)
      }
      // The command waits for the whole timeout, and the running members must respond within it.
      for (const about of ['health', 'status'])
        await same([up!.endpoint], ['endpoint', about, '--cluster', '--command-timeout=4s'])
    })
  })
}

describeCommands(real, 'real etcd')
describeCommands(ourServer(), 'etcd-ts')
