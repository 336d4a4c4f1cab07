// Leases, locks and elections with real etcdctl and with ours, on a member of real etcd and on one of ours.
// Texts, output streams and exit codes are the same, and clients of all kinds wait in one queue.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test, type TestContext } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Client, Election, Mutex, Session, leaderOf, prefixEnd } from '@etcd-ts/client'
import {
  ServerProcess,
  type ServerProgram,
  eventually,
  findProgram,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  realServer,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { RunningCtl } from './running-ctl.ts'

const WAIT_MS = 120_000
const FORMATS = ['simple', 'json', 'fields', 'protobuf', 'table'] as const
const real = realServer()
const realCtl = findProgram('etcdctl')
const ctls = { theirs: [realCtl ?? ''], ours: ourCtlCommand() }

interface Answer {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

function run([program = '', ...words]: readonly string[], args: readonly string[]): Promise<Answer> {
  return new Promise((resolve) => {
    const options = { encoding: 'latin1', timeout: 120_000 } as const
    const child = execFile(program, [...words, ...args], options, (_, stdout, stderr) => {
      resolve({ code: child.exitCode, stdout, stderr })
    })
  })
}

/** A text without the parts that vary from call to call: leases, revisions and remaining times. */
function masked(text: string): string {
  return text
    .replaceAll(/^\{"level":.*\n/gm, '')
    .replaceAll(/\b[0-9a-f]{12,16}\b|\b\d{12,}\b/g, '<id>')
    .replaceAll(/"key":"[^"]*"/g, '"key":<key>')
    .replaceAll(/(revision"?|Revision"|REV)( ?[:=] ?)\d+/g, '$1$2<revision>')
    .replaceAll(/(remaining\(|"ttl":|"TTL" : )\d\d(?!\d)/g, '$1<left>')
}

/** A protobuf response that has only a header. */
function headerText(stdout: string): string {
  const { revision, raftTerm } = etcdserverpb.ResponseHeader.decode(Buffer.from(stdout, 'latin1'))
  return `revision ${revision}, term ${raftTerm}`
}

interface Setup {
  readonly endpoint: string
  readonly client: Client
}

async function setUp(t: TestContext, program: ServerProgram): Promise<Setup> {
  const server = await ServerProcess.start(t, { program })
  const client = await Client.connect({ endpoints: [server.endpoint] })
  t.after(() => client.close())
  return { endpoint: server.endpoint, client }
}

/** Resolves when this many keys have the prefix `name/`. */
async function joined({ client }: Setup, name: string, count: number): Promise<void> {
  const key = Buffer.from(`${name}/`)
  await eventually(`${count} keys of ${name}`, WAIT_MS, async () => {
    const answer = await client.kv.range({ key, rangeEnd: prefixEnd(key), countOnly: true })
    return answer.count === count || undefined
  })
}

/** Grants a lease and attaches a key. @returns the lease's id as etcdctl takes it */
async function grant({ client }: Setup, name: string): Promise<string> {
  const { ID } = await client.lease.grant({ TTL: 100n })
  await client.kv.put({ key: Buffer.from(`${name}\n\xff`, 'latin1'), lease: ID })
  return ID.toString(16)
}

/** Long enough that the leases of finished locks are still listed later, even on a slow machine. */
const LONG = '--ttl=300'

/** Commands that exit on their own. */
function commands(leaseIds: readonly string[]): readonly (readonly string[])[] {
  const rows: string[][] = [
    ['lease', 'grant', '100'],
    ['lease', 'grant', '-w', 'xx', '100'],
    ['lease', 'revoke', '1', '2'],
    ['lease', 'revoke', 'ffffffffffffffff'],
    ['lease', 'timetolive', '--', '-1'],
    ['lease', 'keep-alive', '--', '-12'],
    ['lease', 'keep-alive', '1234', '-w', 'json'],
    ['lease', 'list'],
    ['lock'],
    ['lock', LONG, 'a', '--', 'sh', '-c', 'echo "$ETCD_LOCK_KEY" REV=$ETCD_LOCK_REV; cat; echo no >&2'],
    ['lock', LONG, 'a', '--', 'sh', '-c', 'exit 7'],
    ['lock', LONG, 'a', '--', 'sh', '-c', 'kill -9 $$'],
    ['lock', LONG, 'a', 'no-such-program'],
    ['lock', LONG, 'a', './no-such-program'],
    ['lock', LONG, 'a', '/etc/passwd'],
    ['lock', LONG, 'a', ''],
    ['lock', '--ttl=0', 'a', 'true'],
    ['lock', '--ttl=9000000001', 'a', 'true'],
    ['elect', 'a'],
    ['elect', '-l', 'a', 'b'],
  ]
  for (const [i, format] of FORMATS.entries()) {
    const leaseId = leaseIds[i]!
    rows.push(
      ['lease', 'timetolive', '--keys', leaseId, '-w', format],
      ['lease', 'timetolive', '1234', '-w', format],
      ['lease', 'keep-alive', '--once', leaseId, '-w', format],
      ['lease', 'list', '-w', format],
      ['lease', 'revoke', leaseId, '-w', format],
    )
  }
  return rows
}

/** Exit codes that etcdctl propagates since 3.5. Its earlier releases exit with 1. */
const PASSED_ON = new Map([
  ['exit 7', 7],
  ['kill -9 $$', 255],
])

/** The output of commands that wait, are interrupted or lose their leases. */
async function scene(t: TestContext, setup: Setup, ctl: readonly string[], name: string): Promise<string[]> {
  const seen: string[] = []
  const start = (...args: readonly string[]): RunningCtl => {
    return new RunningCtl(t, ctl, [`--endpoints=${setup.endpoint}`, ...args])
  }
  const note = async (what: string, program: RunningCtl, code: number | null): Promise<void> => {
    const text = `${what}: ${code}\n${program.stdout}${program.stderr}`
    seen.push(masked(text).replaceAll(name, '<name>'))
  }
  const lease = (program: RunningCtl): string => /\/([0-9a-f]+)$/m.exec(program.stdout)![1]!

  const lock = `${name} lock`
  const holder = start('lock', lock)
  await holder.printed('/')
  const waiter = start('lock', lock)
  await joined(setup, lock, 2)
  await note('a waiter is interrupted', waiter, await waiter.end('SIGINT'))
  await joined(setup, lock, 1)
  const last = start('lock', lock, '--ttl=3', '-w', 'json')
  await joined(setup, lock, 2)
  await note('the holder is asked to end', holder, await holder.end('SIGTERM'))
  await last.printed('kvs')
  const { kvs } = await setup.client.kv.range({
    key: Buffer.from(`${lock}/`),
    rangeEnd: Buffer.from(`${lock}0`),
  })
  await setup.client.lease.revoke({ ID: kvs[0]!.lease })
  await note("a holder's lease is revoked", last, await last.exit)

  const election = `${name} election`
  const leader = start('elect', election, 'one')
  await leader.printed('one')
  const candidate = start('elect', election, 'two')
  await joined(setup, election, 2)
  const observer = start('elect', '-l', election, '-w', 'json')
  await observer.printed('}\n')
  await note('a candidate is interrupted', candidate, await candidate.end('SIGINT'))
  await setup.client.kv.put({ key: Buffer.from(`${election}/${lease(leader)}`), value: Buffer.from('more') })
  await observer.printed('bW9yZQ==')
  const next = start('elect', election, 'next')
  await joined(setup, election, 2)
  await note('the leader is asked to end', leader, await leader.end('SIGTERM'))
  await next.printed('next')
  await observer.printed(Buffer.from('next').toString('base64'))
  await note('the observer is interrupted', observer, await observer.end('SIGINT'))
  await note('the next is interrupted', next, await next.end('SIGINT'))
  await joined(setup, election, 0)

  const kept = start('lease', 'keep-alive', await grant(setup, name))
  await kept.printed('keepalived')
  await note('a renewal is interrupted', kept, await kept.end('SIGINT'))
  return seen
}

void describe('etcdctl lease, lock and elect', { concurrency: true }, () => {
  for (const { title, program } of [
    { title: 'real etcd', program: real },
    { title: 'etcd-ts', program: ourServer() },
  ]) {
    const skip = skipWithout(realCtl, 'etcdctl') ?? skipWithout(program, 'etcd') ?? false
    const options = { skip, ...tier('long', program === real) }

    void test(`commands that end by themselves, on ${title}`, options, async (t) => {
      const answersOf = async (ctl: readonly string[]): Promise<(readonly [string, Answer])[]> => {
        const setup = await setUp(t, program!)
        const leaseIds: string[] = []
        for (const format of FORMATS) leaseIds.push(await grant(setup, format))
        const answers: (readonly [string, Answer])[] = []
        for (const args of commands(leaseIds)) {
          const { code, stdout, stderr } = await run(ctl, [`--endpoints=${setup.endpoint}`, ...args])
          const shown = code === 0 && args.includes('protobuf') ? headerText(stdout) : masked(stdout)
          answers.push([args.join(' '), { code, stdout: shown, stderr: masked(stderr) }])
        }
        return answers
      }
      const [theirs, ours] = await Promise.all([answersOf(ctls.theirs), answersOf(ctls.ours)])
      for (const [i, [name, answer]] of ours.entries()) {
        const passedOn = Array.from(PASSED_ON).find(([end]) => name.endsWith(end))
        const [, expected] = theirs[i]!
        assert.deepEqual(answer, passedOn ? { ...expected, code: passedOn[1] } : expected, name)
      }
    })

    void test(`commands that wait, on ${title}`, options, async (t) => {
      const setup = await setUp(t, program!)
      const [theirs, ours] = await Promise.all([
        scene(t, setup, ctls.theirs, 'theirs'),
        scene(t, setup, ctls.ours, 'ours'),
      ])
      assert.deepEqual(ours, theirs)
    })

    void test(`one queue of both and of our client, on ${title}`, options, async (t) => {
      const setup = await setUp(t, program!)
      const { client, endpoint } = setup
      const log = join(makeTempDir(t, 'queue'), 'log')
      const sessions = [await Session.open(client), await Session.open(client)]
      const name = Buffer.from('queue')
      const [first, last] = sessions.map((session) => new Mutex(session, name))
      await first!.lock()
      const hold = (who: string): string =>
        `echo ${who} $ETCD_LOCK_REV >>'${log}'; sleep 0.02; echo end >>'${log}'`
      const programs: RunningCtl[] = []
      for (const [who, ctl] of [...Object.entries(ctls), ...Object.entries(ctls)]) {
        const args = [`--endpoints=${endpoint}`, 'lock', 'queue', '--', 'sh', '-c', hold(who)]
        programs.push(new RunningCtl(t, ctl, args))
        await joined(setup, 'queue', programs.length + 1)
      }
      const waiting = last!.lock()
      await joined(setup, 'queue', programs.length + 2)
      await first!.unlock()
      await waiting
      const { succeeded } = await client.kv.txn({ compare: [last!.isOwner()] })
      assert.equal(succeeded, true)
      for (const program of programs) assert.equal(await program.exit, 0, program.stderr)
      const lines = readFileSync(log, 'utf8').trimEnd().split('\n')
      assert.deepEqual(
        lines.map((line) => line.replace(/ \d+$/, '')),
        ['theirs', 'end', 'ours', 'end', 'theirs', 'end', 'ours', 'end'],
      )
      const tokens = lines.flatMap((line) => /\d+$/.exec(line)?.map(Number) ?? [])
      tokens.push(last!.header!.revision)
      assert.deepEqual(
        tokens,
        tokens.toSorted((a, b) => a - b),
      )
      await last!.unlock()

      const election = new Election(sessions[0]!, name)
      await election.campaign(Buffer.from('mine'))
      const candidate = new RunningCtl(t, ctls.theirs, [
        `--endpoints=${endpoint}`,
        'elect',
        'queue',
        'theirs',
      ])
      await joined(setup, 'queue', 2)
      const later = new Election(sessions[1]!, name)
      const standing = later.campaign(Buffer.from('later'))
      await joined(setup, 'queue', 3)
      await election.proclaim(Buffer.from('still mine'))
      assert.equal(Buffer.from((await leaderOf(client, name)).kvs[0]!.value).toString(), 'still mine')
      await election.resign()
      await candidate.printed('theirs')
      assert.equal(await candidate.end('SIGINT'), 0)
      await standing
      for (const session of sessions) await session.close()
      await joined(setup, 'queue', 0)
    })
  }
})
