// No program prints a password of its own settings, even if they are wrong.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { inspect } from 'node:util'
import { Etcd } from '@etcd-ts/client'
import { startMember } from '@etcd-ts/server'
import { ServerProcess, makeTempDir, reservePort, repositoryRoot } from '@etcd-ts/testkit'

const SECRET = 'hunter2'

/** @param command its words, separated by spaces @returns stdout and stderr */
function output(cwd: string, command: string, variables = {}): Promise<string> {
  const [program, ...args] = command.split(' ')
  const options = { cwd, env: { PATH: process.env['PATH'], ...variables } }
  return new Promise((resolve) =>
    execFile(join(repositoryRoot, 'bin', program!), args, options, (_, stdout, stderr) =>
      resolve(stdout + stderr),
    ),
  )
}

/** @param expected shows that the program came as far as printing the setting */
function assertRedacted(text: string, expected: RegExp): void {
  assert.match(text, expected)
  assert.ok(!text.includes(SECRET), text)
}

async function assertFailures(t: TestContext, cases: readonly (readonly [string, RegExp])[]): Promise<void> {
  const cwd = makeTempDir(t)
  for (const [command, expected] of cases) assertRedacted(await output(cwd, command), expected)
}

void test('a member keeps them out of its log and /debug/vars, and etcdctl out of --debug', async (t) => {
  const server = await ServerProcess.start(t, {
    flags: [
      '--bcrypt-cost=4',
      `--discovery-proxy=user:${SECRET}@127.0.0.1:1`,
      '--join-password',
      `-${SECRET}`,
    ],
    env: {
      ETCD_DISCOVERY_PASSWORD: SECRET,
      ETCD_DISTRIBUTED_TRACING_ADDRESS: `http://user:a/${SECRET}@127.0.0.1:1`,
      ETCD_JOIN_PASWORD: SECRET,
      ETCD_DISCOVERY_USR: `root:${SECRET}`,
      ETCD_HTTP_PROXY: `http://user:${SECRET}@127.0.0.1:1`,
    },
  })
  assertRedacted(server.log.lines.join('\n'), /ETCD_HTTP_PROXY=http:\/\/user:<redacted>@127/)
  const vars = await fetch(`${server.clientUrl}/debug/vars`)
  assertRedacted(await vars.text(), /--discovery-proxy=user:.*redacted.*@127/)

  const cwd = makeTempDir(t)
  const etcdctl = `etcdctl --debug --endpoints=${server.clientUrl.replace('//', `//user:${SECRET}@`)}`
  const v2 = { ETCDCTL_API: '2' }
  for (const [words, variables, expected] of [
    [`--user=root:${SECRET} get a`, { ETCDCTL_USERNAME: `root:${SECRET}` }, /ETCDCTL_USER=root:<redacted>/],
    ['--user=root get a', { ETCDCTL_PASSWORD: SECRET, ETCDCTL_PASWORD: SECRET }, /_PASSWORD=<redacted>/],
    ['endpoint status', {}, /<redacted>@127\S+, [0-9a-f]+, /],
    [`--auth-jwt-token=${SECRET} get a`, {}, /_TOKEN=<redacted>/],
    [`--username=root:${SECRET} user add bob:"${SECRET}`, v2, /curl -X PUT .*password.*<redacted>/],
  ] as const)
    assertRedacted(await output(cwd, `${etcdctl} ${words}`, variables), expected)
})

void test('errors in a command line do not repeat them', (t) =>
  assertFailures(t, [
    [`etcd --join-password two ${SECRET}`, /is not a valid flag/],
    [`etcd --join-password= ${SECRET}`, /is not a valid flag/],
    [`etcd stray --join-pasword=${SECRET}`, /'stray' is not a valid flag/],
    [`etcd ---join-password=${SECRET}`, /bad flag syntax/],
    [`etcd --max-wals --join-password=${SECRET}`, /invalid value/],
    [`etcd --listen-peer-urls=http://user:${SECRET}@127.0.0.1`, /host:port/],
    [`etcd gateway start --endpoints=user:${SECRET}@127.0.0.1:1`, /error parsing endpoint/],
    [`etcdctl -uroot:${SECRET} get a`, /unknown shorthand flag/],
    [`etcdctl get a ---password=${SECRET}`, /bad flag syntax/],
  ]))

void test('errors in a configuration file do not repeat them', async (t) => {
  const cwd = makeTempDir(t)
  for (const yaml of [
    `join-password: |${SECRET}`,
    `discovery-config: { client: { auth: "root:${SECRET}" } }`,
    `{ join-password:${SECRET}, logger: none }`,
    `listen-peer-urls: http://user:${SECRET}@127.0.0.1`,
  ]) {
    writeFileSync(join(cwd, 'c.yml'), yaml)
    assertRedacted(await output(cwd, 'etcd --config-file=c.yml'), /failed to verify flags/)
  }
})

void test('the client and an embedded member keep them out of their logs and errors', async (t) => {
  const lines: string[] = []
  const write = (...parts: unknown[]): void => void lines.push(inspect(parts))
  const logger = { debug: write, info: write, warn: write, error: write }
  const endpoint = `http://user:${SECRET}@127.0.0.1:${await reservePort(t)}`
  const etcd = new Etcd({ endpoints: [endpoint], logger, timeoutMs: 500 })
  await etcd.get('a').catch(write)
  await etcd.close()
  for (const options of [{ endpoints: `${endpoint}0` }, { credentials: `root:${SECRET}` }])
    assert.throws(
      () => new Etcd(options as never),
      (error) => !inspect(error).includes(SECRET),
    )
  assertRedacted(lines.splice(0).join('\n'), /user:<redacted>@127/)

  const member = await startMember({ advertiseClientUrls: [endpoint], logger })
  await member.close()
  assertRedacted(lines.join('\n'), /user:<redacted>@127/)
})
