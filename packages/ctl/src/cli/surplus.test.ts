import assert from 'node:assert/strict'
import { test } from 'node:test'
import { root } from '../commands/root.ts'
import { run } from '../main.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { run as runUtl } from '../utl/main.ts'
import { root as utlRoot } from '../utl/root.ts'
import { Flags } from '../v2/flags.ts'
import { root as v2Root } from '../v2/root.ts'

interface Tree {
  readonly name: string
  readonly commands?: readonly { readonly name: string; readonly load: () => Promise<Tree> }[]
}

async function pathsIn({ commands = [] }: Tree): Promise<string[][]> {
  const paths = commands.map(async ({ name, load }) => [
    [name],
    ...(await pathsIn(await load())).map((path) => [name, ...path]),
  ])
  return (await Promise.all(paths)).flat()
}

/** These take any number of arguments, or have no result that one could change. */
const UNBOUNDED = /^(lock|member leave|recover|exec-watch|__keys|help|version)$/
/** A command that accepts its arguments fails at this instead. */
const NO_MEMBER = 'unix://no-member:0'
const REJECTION =
  /argument|command needs|is deprecated|unknown command|accepts 1 arg|No help topic|[Pp]rovide|ID is not provided|<filename>/

for (const { name, tree, tool, env } of [
  { name: 'etcdctl', tree: root, tool: run, env: { ETCDCTL_ENDPOINTS: NO_MEMBER } },
  {
    name: 'etcdctl for v2',
    tree: v2Root,
    tool: run,
    env: { ETCDCTL_ENDPOINTS: NO_MEMBER, ETCDCTL_API: '2' },
  },
  { name: 'etcdutl', tree: utlRoot, tool: runUtl, env: {} },
])
  void test(`no command of ${name} drops an argument`, async () => {
    const accepting: string[] = []
    for (const path of await pathsIn(tree)) {
      if (UNBOUNDED.test(path.join(' '))) continue
      const io = new MemoryIo(env)
      const code = await tool([...path, '1', '2', '3', '4', '5'], io)
      if (code === 0 || !(REJECTION.test(io.stderr) || io.stderr.includes('required flag')))
        accepting.push(`${path.join(' ')}: ${io.stderr}`)
    }
    assert.deepEqual(accepting, [])
  })

void test('a boolean flag of v2 neither reorders the arguments nor hides a later flag', () => {
  const flags = new Flags([
    { names: ['in-order'], type: 'bool', usage: '' },
    { names: ['ttl'], type: 'int', usage: '' },
  ])
  assert.deepEqual(flags.parse(flags.toFront(['/queue', '--in-order', 'job', '--ttl', '5'])), [
    '/queue',
    'job',
  ])
  assert.equal(flags.integer('ttl'), 5n)
})
