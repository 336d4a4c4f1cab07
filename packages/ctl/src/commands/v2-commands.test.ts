import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { run } from '../main.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { startStub } from '../testing/stub-member.ts'
import { root as v2Root } from '../v2/root.ts'
import { root } from './root.ts'
import { v2CommandIn } from './v2-commands.ts'

interface Tree {
  readonly name: string
  readonly commands?: readonly { readonly name: string; readonly load: () => Promise<Tree> }[]
}

async function namesIn({ commands = [] }: Tree): Promise<string[]> {
  const names = commands.map(async ({ name, load }) => [
    name,
    ...(await namesIn(await load())).map((each) => `${name} ${each}`),
  ])
  return (await Promise.all(names)).flat()
}

async function outputOf(line: string, errIsTerminal: boolean) {
  const io = Object.assign(new MemoryIo(), { errIsTerminal })
  const code = await run(line.split(' '), io)
  return { code, stdout: io.stdout, stderr: io.stderr }
}

/** A terminal must get the output of a pipe, and then the hint for `name`, if there is one. */
async function checkHint(line: string, name: string | undefined): Promise<void> {
  const piped = await outputOf(line, false)
  assert.doesNotMatch(piped.stderr, /ETCDCTL_API/)
  const hint = name && `etcdctl: '${name}' is a command of the v2 API. To use it, set ETCDCTL_API=2.\n`
  assert.deepEqual(await outputOf(line, true), { ...piped, stderr: piped.stderr + (hint ?? '') })
}

void test('every command that only v2 has names ETCDCTL_API=2 on a terminal, and no other does', async () => {
  const [ofV2, ofV3] = await Promise.all([namesIn(v2Root), namesIn(root)])
  for (const name of ofV3) assert.equal(v2CommandIn(name.split(' ')), undefined)
  const onlyV2 = ofV2.filter((name) => !ofV3.includes(name))
  assert.ok(onlyV2.includes('cluster-health') && onlyV2.includes('user remove'))
  for (const name of onlyV2) await checkHint(name, name)
})

for (const [line, name] of [
  ['--endpoints http://127.0.0.1:1 cluster-health', 'cluster-health'],
  ['-C http://127.0.0.1:1 --ca-file ca.crt cluster-health', 'cluster-health'],
  ['--no-sync set /a b', 'set'],
  ['user grant alice --roles admin', 'user grant'],
  ['role revoke admin -path /a -read', 'role revoke'],
  ['gte set', undefined],
  ['--debug get set --nope', undefined],
  ['--user backup snapshot save --nope', undefined],
  ['user add remove --nope', undefined],
] as const)
  void test(`${line}: ${name === undefined ? 'no hint' : 'a hint'} about v2`, () => checkHint(line, name))

void test('an abbreviation of a v3 command that runs gets no hint about v2', async (t) => {
  const { UserGrantRole } = etcdserverpb.AuthService
  const endpoint = await startStub(t, [
    [
      UserGrantRole.path,
      { kind: 'unary', handle: (call) => call.respond(UserGrantRole.response.encode({})) },
    ],
  ])
  const { code, stderr } = await outputOf(`--endpoints=${endpoint} user grant alice admin`, true)
  assert.deepEqual([code, stderr], [0, ''])
})
