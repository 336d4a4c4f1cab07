// Every command, flag and flag value in the help of etcd's programs is accepted by ours. The real programs run as
// processes. Ours run in this one, and stop before they would connect, listen or write.
import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import { parseProxyArguments, parseServerArguments } from '@etcd-ts/server'
import { findEtcd, skipWithout, tier } from '@etcd-ts/testkit'
import type { Command } from './cli/command.ts'
import { find, flagsOf } from './cli/execute.ts'
import { root as etcdctl } from './commands/root.ts'
import { run } from './main.ts'
import { formatOf } from './output/display.ts'
import { MemoryIo } from './testing/memory-io.ts'
import { type HelpCommand, type HelpFlag, readCommands, readServerFlags } from './testing/read-help.ts'
import { root as etcdutl } from './utl/root.ts'

/** Returns why the arguments are rejected, or undefined if they are accepted. */
type Check = (
  words: readonly string[],
  flag: readonly string[],
) => Promise<string | undefined> | string | undefined

/** The v2 proxy and v2v3 of 3.5 are not implemented, and starting a member without them would do harm. */
const REJECTED: readonly string[] = ['--proxy=readonly', '--proxy=on', '--experimental-enable-v2v3=0']

/** What etcd does not accept by itself either, or would not enforce, and a command line in which it is accepted. */
const COMPLETED: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    ['--client-crl-file=0', '--client-cert-allowed-hostname=0', '--trusted-ca-file=0'].map((flag) => [
      flag,
      `${flag} --listen-client-urls=http://127.0.0.1:1 --advertise-client-urls=http://127.0.0.1:1`,
    ]),
  ),
  '--auth-token=jwt': '--auth-token=jwt,sign-method=HS256,priv-key=KEY',
  '--cipher-suites=0': '--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
  '--discovery-endpoints=0': '--discovery-endpoints=localhost:2379 --discovery-token=token',
  '--discovery-token=0': '--discovery-token=token --discovery-endpoints=localhost:2379',
  '--feature-gates=LeaseCheckpointPersist=true':
    '--feature-gates=LeaseCheckpointPersist=true,LeaseCheckpoint=true',
  '--listen-client-http-urls=0': '--listen-client-http-urls=http://localhost:2381',
  '--listen-client-urls=http://localhost:2379':
    '--listen-client-urls=http://localhost:2379 --advertise-client-urls=http://localhost:2379',
  '--listen-metrics-urls=0': '--listen-metrics-urls=http://localhost:2381',
  '--peer-cert-file=0': '--peer-cert-file=peer.crt --peer-key-file=peer.key',
  '--peer-key-file=0': '--peer-key-file=peer.key --peer-cert-file=peer.crt',
}

/** The ways to write a flag: each value, after the long name and after the shorthand. */
function spellingsOf({ name, short, isBoolean, values }: HelpFlag): string[][] {
  const names = [`--${name}`, ...(short === undefined ? [] : [`-${short}`])]
  if (isBoolean === true) return names.flatMap((flag) => [[flag], [`${flag}=false`]])
  // Without a default, the type may be unknown. Zero is a valid boolean, number, duration and string.
  const tried = values.length > 0 ? values : ['0']
  return names.flatMap((flag) =>
    tried.map((value) => (isBoolean === false ? [flag, value] : [`${flag}=${value}`])),
  )
}

/** @param landmark a line that must have been tried, which shows that the help was understood */
async function assertAccepted(
  commands: readonly HelpCommand[],
  check: Check,
  landmark: string,
): Promise<void> {
  const tried = new Set<string>()
  const rejected: string[] = []
  for (const { words, flags } of commands) {
    for (const flag of [[], ...flags.filter(({ name }) => name !== 'help').flatMap(spellingsOf)]) {
      const line = [...words, ...flag].join(' ')
      tried.add(line)
      const why = await check(words, flag)
      if (why !== undefined && !REJECTED.includes(line)) rejected.push(`${line}: ${why}`)
    }
  }
  assert.deepEqual(rejected, [])
  assert.ok(tried.has(landmark), landmark)
}

function toolCheck(root: Command): Check {
  return async (words, flag) => {
    try {
      const { path, args } = await find(root, [...words, ...flag])
      const flags = flagsOf(path)
      assert.deepEqual(flags.parse(args), [])
      formatOf(flags)
      return undefined
    } catch (error) {
      return String(error)
    }
  }
}

/** Commands validate these flags themselves, before the TLS flags. A lone `--cert` stops them after that. */
const VALIDATED_LATER = new Set(['--consistency', '--order', '--sort-by', '--load'])

const ctlCheck: Check = async (words, flag) => {
  const why = await toolCheck(etcdctl)(words, flag)
  if (why !== undefined || !VALIDATED_LATER.has(flag[0] ?? '')) return why
  const io = new MemoryIo()
  await run([...words, ...(words[0] === 'get' ? ['key'] : []), ...flag, '--cert=none'], io)
  return io.stderr.includes('KeyFile and CertFile must both be present') ? undefined : io.stderr
}

const proxyCheck: Check = (words, flag) =>
  words.length === 1 || parseProxyArguments([...words, ...flag]) ? undefined : serverCheck(words, flag)

const serverCheck: Check = (words, flag) => {
  const args = COMPLETED[flag.join(' ')]?.split(' ') ?? flag
  const parsed = parseServerArguments([...words, ...args], {}, () => '')
  return parsed.kind === 'run'
    ? undefined
    : parsed.stderr.split('\n')[0] || JSON.stringify(parsed.notes.at(-1))
}

for (const version of ['3.5', '3.6', '3.7'] as const) {
  const release = findEtcd(version)
  const options = {
    skip: skipWithout(release, `etcd ${version}`) ?? false,
    ...tier('long', version !== '3.7'),
  }
  void suite(`the help of ${version}`, options, () => {
    void test('etcdctl', async () => {
      const commands = await readCommands(release!.etcdctl)
      await assertAccepted(commands, ctlCheck, 'check perf --load xLarge')
    })
    void test('etcdutl', async () => {
      const commands = await readCommands(release!.etcdutl)
      await assertAccepted(commands, toolCheck(etcdutl), 'snapshot restore -w table')
    })
    void test('etcd', async () => {
      const flags = await readServerFlags(release!.server.command[0]!)
      await assertAccepted([{ words: [], flags }], serverCheck, '--log-level=fatal')
    })
    for (const proxy of ['gateway', 'grpc-proxy']) {
      void test(`etcd ${proxy}`, async () => {
        const commands = await readCommands(release!.server.command[0]!, [proxy])
        await assertAccepted(commands, proxyCheck, `${proxy} start --endpoints 127.0.0.1:2379`)
      })
    }
  })
}
