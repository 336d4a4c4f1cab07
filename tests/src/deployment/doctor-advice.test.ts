// `etcdctl doctor` has nothing to advise on a deployment that we ship or teach. Each runs with the settings from its own files,
// on hosts with names and a default route. operations.test.ts runs `doctor` after the other procedures of the manual.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { eventually, freeAfter, ourPrograms, repositoryRoot, skipWithout, tier } from '@etcd-ts/testkit'
import { parse } from 'yaml'
import { blocks } from './operations-blocks.ts'
import { forMember } from './operations-shell.ts'
import { makeHosts, missingForHosts } from './three-hosts.ts'

interface Deployment {
  readonly name: string
  /** The shell commands of each host, by its name. `10.0.0.N` stands for the address of the Nth host. */
  readonly hosts: Readonly<Record<string, string | readonly string[]>>
  /** Default: etcdctl's. */
  readonly endpoint?: string
  readonly isInCi?: boolean
}

interface Output {
  readonly verdict: string
  readonly findings: readonly { readonly kind: string }[]
  readonly members: readonly { readonly responded: boolean }[]
}

/** What members that are starting, or a busy machine, may cause for a while. */
const PASSING = new Set(['noLeader', 'unreachable', 'tooFewReady', 'partitioned', 'brokenLink', 'lagging'])
const OF_THIS_MACHINE = new Set(['frequentElections', 'diskSpace'])

const read = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8')

/** The first group of each match. */
function found(pattern: RegExp, text: string): string[] {
  const matches = Array.from(text.matchAll(pattern), ([, match]) => match!)
  assert.ok(matches.length > 0, `nothing matches ${pattern}`)
  return matches
}

function threeHosts(commandOf: (n: number) => string): Deployment['hosts'] {
  return Object.fromEntries([1, 2, 3].map((n) => [`node${n}`, commandOf(n)]))
}

function compose(): Deployment['hosts'] {
  const { services } = parse(read('compose.yaml')) as {
    services: Record<string, { hostname: string; command: string }>
  }
  return Object.fromEntries(
    Object.values(services).map(({ hostname, command }) => [hostname, `exec ${command}`]),
  )
}

function image(): string {
  const [words] = found(/^CMD (\[.*\])/gm, read('Dockerfile').replaceAll('\\\n', ''))
  return (JSON.parse(words!) as string[]).at(-1)!
}

/** The flags outside the template's conditions, which are those of the default values. */
function chart(): Deployment['hosts'] {
  const [command] = found(/^ +command:\n([^]*?)^ +\{\{-/gm, read('charts/etcd-ts/templates/members.yaml'))
  const words = found(/- (.*)/g, command!)
    .join(' ')
    .replaceAll('{{ $scheme }}', 'http')
    .replaceAll('{{ $domain }}', 'members')
    .replace('/var/lib/', '')
  const pods = ['etcd-0', 'etcd-1', 'etcd-2']
  const list = pods.map((pod) => `${pod}=http://${pod}.members:2380`).join()
  return Object.fromEntries(
    pods.map((pod) => [
      `${pod}.members`,
      `ETCD_INITIAL_CLUSTER=${list} exec ${words.replaceAll('$(POD_NAME)', pod)}`,
    ]),
  )
}

function unit(path: string, variables: readonly string[] = []): string {
  const text = read(path).replaceAll('%H', 'host')
  const environment = [...found(/^Environment=(.*)/gm, text), ...variables].join(' ')
  return `export ${environment.replaceAll('/var/lib/', '')}; exec ${found(/^ExecStart=\S*\/(.*)/gm, text)[0]}`
}

/** The examples in /etc/default/etcd, adapted to host `n`. */
function defaultsOf(n: number): string[] {
  return found(/^#(ETCD_.*)/gm, read('packaging/etcd.default')).map((line) =>
    line.includes('CLUSTER') ? line : line.replace(/(?<=node|10\.0\.0\.)1/g, String(n)),
  )
}

function script(name: 'start' | 'cluster'): string {
  const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<typeof name, string> }
  const command = scripts[name].split(' && ').at(-1)!.replace('exec ', '')
  return `exec ${command.replace(/\b(bin|scripts)\//, `${repositoryRoot}/$&`)}`
}

function recipe(name: string): Deployment['hosts'] {
  const { text } = blocks.find((block) => block.name === name)!
  return threeHosts((n) => `exec ${forMember(n, text)}`)
}

function guide(): string[] {
  const commands = found(
    /^```console member\n\$ (etcd -name [^]*?)\n```/gm,
    read('docs/tutorial/guide.en.md'),
  )
  return commands.map((command) => `exec ${command}`)
}

const DEPLOYMENTS: readonly Deployment[] = [
  { name: 'compose.yaml', hosts: compose(), isInCi: true },
  { name: 'the image', hosts: { container: image() } },
  { name: 'the chart', hosts: chart() },
  { name: 'the unit of the packages', hosts: { host: unit('packaging/etcd.service') } },
  {
    name: 'the unit of the packages with the examples of /etc/default/etcd',
    hosts: threeHosts((n) => unit('packaging/etcd.service', defaultsOf(n))),
  },
  { name: 'the hardened unit', hosts: { host: unit('examples/etcd.service') } },
  { name: 'npm start', hosts: { host: script('start') } },
  { name: 'npm run cluster', hosts: { host: `${script('cluster')} --no-build` } },
  {
    name: 'the example cluster of the manual',
    hosts: recipe('clusters: Bootstrapping'),
    endpoint: '10.0.0.1:2379',
  },
  { name: 'the cluster of the guide', hosts: { host: guide() } },
]

const missing = missingForHosts()
const skip = skipWithout(missing === undefined, missing ?? '')

for (const { name, hosts: commands, endpoint = '127.0.0.1:2379', isInCi } of DEPLOYMENTS)
  void test(`doctor has no advice for ${name}`, { skip, ...tier('long', !isInCi) }, async (t) => {
    const hosts = makeHosts(t, Object.keys(commands))
    const translate = (text: string): string =>
      text.replace(/10\.0\.0\.(\d)/g, (_, n: string) => hosts[Number(n) - 1]!.address)
    for (const host of hosts) {
      for (const command of [commands[host.name]!].flat()) {
        const words = ['env', 'ETCD_UNSAFE_NO_FSYNC=true', 'sh', '-c', translate(command)]
        const program = host.start(t, ourPrograms, words)
        // SIGKILL would leave the members of `npm run cluster` behind.
        if (command.includes('cluster.mjs')) freeAfter(t, () => program.kill('SIGTERM'))
      }
    }
    const doctor = ['etcdctl', `--endpoints=${translate(endpoint)}`, 'doctor', '--write-out=json']
    let output = ''
    const lasting = await eventually('doctor to check all members', 120_000, async () => {
      output = (await hosts[0]!.run(ourPrograms, doctor)).stdout
      const { verdict, findings, members } = JSON.parse(output) as Output
      const isSettled =
        members.every(({ responded }) => responded) && !findings.some(({ kind }) => PASSING.has(kind))
      return verdict !== 'unknown' && isSettled ? findings : undefined
    }).catch((cause: unknown) => assert.fail(`${String(cause)}: ${output}`))
    assert.deepEqual(
      lasting.filter(({ kind }) => !OF_THIS_MACHINE.has(kind)),
      [],
    )
  })
