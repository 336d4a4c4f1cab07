// Random keys and values, quoted in every way that `etcdctl txn` and `watch -i` read, must arrive as they were meant.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { OutputLog, SeededRandom, ServerProcess, firstSeed, freeAfter, ourCtlCommand } from '@etcd-ts/testkit'
import { inTerminal, skipWithoutTerminal } from './in-terminal.ts'
import { paste } from './run-tool.ts'

const [program = '', ...programWords] = ourCtlCommand()
const PIECES = ['/', 'a', 'b', ' ', '\t', "'", '"', '\\', '\\n', '`', '-', '#', 'é', '键', '\n', '\0']

const hex = (bytes: Uint8Array | string): string => Buffer.from(bytes).toString('hex')

function randomText(random: SeededRandom, piecesMin: number): string {
  return Array.from({ length: random.between(piecesMin, 5) }, () => random.pick(PIECES)).join('')
}

/** One of the ways to write `text` as a word. */
function spell(random: SeededRandom, text: string): string {
  const ways = [JSON.stringify(text), `"${hex(text).replaceAll(/../g, '\\x$&')}"`]
  if (!/['\n]/.test(text)) ways.push(`'${text}'`)
  if (/^[^\s'"]\S*$/.test(text)) ways.push(text)
  return random.pick(ways)
}

function lineOf(random: SeededRandom, ...words: readonly string[]): string {
  return words.map((word) => spell(random, word) + random.pick([' ', '  ', '\t'])).join('') + '\n'
}

void test(`transactions change what their words say (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const { endpoint } = await ServerProcess.start(t)
  const client = await Client.connect({ endpoints: [endpoint] })
  freeAfter(t, () => client.close())
  const model = new Map<string, string>()
  for (let round = 0; round < 8; round++) {
    let lines = ''
    // A transaction cannot put and delete the same key.
    if (round % 2 === 0) {
      for (const key of new Set(Array.from({ length: 100 }, () => randomText(random, 1)))) {
        const value = randomText(random, 0)
        lines += lineOf(random, 'put', '--', key, value)
        model.set(key, value)
      }
    } else {
      for (const key of [...model.keys()].filter(() => random.chance(0.2))) {
        const isPrefix = key.length > 1 && random.chance(0.5)
        lines += lineOf(random, 'del', ...(isPrefix ? ['--prefix'] : []), '--', key)
        for (const other of model.keys())
          if (isPrefix ? other.startsWith(key) : other === key) model.delete(other)
      }
    }
    await new Promise((resolve, reject) => {
      const words = [...programWords, `--endpoints=${endpoint}`, 'txn']
      execFile(program, words, (error) => (error ? reject(error) : resolve(undefined))).stdin?.end(
        `\n${lines}\n\n`,
      )
    })
    const { kvs } = await client.kv.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) })
    assert.deepEqual(
      new Map(kvs.map(({ key, value }) => [hex(key), hex(value)])),
      new Map([...model].map(([key, value]) => [hex(key), hex(value)])),
    )
  }
})

void test(`typed watches follow the keys that their words say (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const { endpoint } = await ServerProcess.start(t)
  const client = await Client.connect({ endpoints: [endpoint] })
  freeAfter(t, () => client.close())
  const keys = Array.from({ length: 60 }, (_, i) => `${i}${randomText(random, 0)}`)
  for (const key of keys) await client.kv.put({ key: Buffer.from(key) })
  const child = spawn(program, [...programWords, `--endpoints=${endpoint}`, 'watch', '-i', '-w', 'json'])
  freeAfter(t, () => void child.kill('SIGKILL'))
  const log = new OutputLog()
  log.follow(child.stdout)
  child.stdin.write(keys.map((key) => lineOf(random, 'watch', '--rev=1', key)).join(''))
  for (const key of keys)
    await log.waitFor(new RegExp(`"key":"${Buffer.from(key).toString('base64').replaceAll('+', '\\+')}"`))
})

void test('a command that would drop a part of its input changes nothing', async (t) => {
  const server = await ServerProcess.start(t)
  const ctl = `etcdctl --endpoints=${server.endpoint}`
  const v2 = `ETCDCTL_API=2 etcdctl --endpoints=${server.clientUrl}`
  const txn = (input: string): string => `printf '${input}' | ${ctl} txn`
  assert.equal((await paste(`${ctl} put a 'New York' ''`, '.')).code, 0)
  for (const [line, code, error] of [
    [`${ctl} put a Los secret`, 128, /at most 2 arguments/],
    [txn('\\nput a San secret\\n\\n\\n'), 128, /at most 2 arguments/],
    [txn('ver("a") = "1" ver("b") = "1"\\nput a 1\\n\\n\\n'), 3, /malformed comparison/],
    [txn('\\nput a 1\\n\\n\\nput b 1\\n'), 3, /more input follows/],
    [`${ctl} del a --prev-kv true`, 128, /write --prev-kv=true/],
    [`${ctl} del --prev-kv true zoo`, 128, /start of a key range/],
    [`${ctl} del /a --prev-kv 1`, 128, /write --prev-kv=true/],
    [`${ctl} defrag --endpoints=127.0.0.1:1 ${server.clientUrl}`, 128, /accepts no arguments/],
    [`${ctl} del /a --prev-kv y`, 128, /write --prev-kv=true/],
    [`${ctl} del /a --prev-kv on`, 128, /write --prev-kv=true/],
    [`${ctl} del /a --prev-kv off`, 128, /write --prev-kv=false/],
    [`${ctl} del a --prev-kv FALSE`, 128, /write --prev-kv=false/],
    [`${ctl} undo a --apply true`, 128, /write --apply=true/],
    [`${ctl} get a --prefix true`, 128, /write --prefix=true/],
    [`${ctl} watch a --prev-kv true`, 128, /write --prev-kv=true/],
    [`echo watch a --prev-kv true | ${ctl} watch -i`, 128, /write --prev-kv=true/],
    [`${ctl} role grant-permission r read a --debug true`, 128, /write --debug=true/],
    [`${ctl} role revoke-permission r a --prefix false`, 128, /write --prefix=false/],
    [`${ctl} user can u read a --prefix true`, 128, /write --prefix=true/],
    [txn('\\ndel a --prev-kv true\\n\\n\\n'), 128, /write --prev-kv=true/],
    [`${ctl} put a b --prev-kv false`, 128, /at most 2 arguments/],
    [`${ctl} put a please put`, 128, /at most 2 arguments/],
    [`${ctl} endpoint health 127.0.0.1`, 128, /accepts no arguments/],
    [txn('\\nput a b "#c"\\n\\n\\n'), 128, /at most 2 arguments/],
    [`${v2} set a b --swap-with-index 0`, 1, /must not be 0/],
    [`${v2} rm a --with-index 0`, 1, /must not be 0/],
    [txn('\\ndel "a"z\\n\\n\\n'), 3, /missing space/],
    [`${ctl} get a --keys-only -w json | ${ctl} import - --apply`, 3, /no values/],
    [
      `${ctl} get a -w json --keys-only | cat - <(echo '{"kvs":[{"key":"Yg==","value":"Yg=="}]}') | ${ctl} import - --apply`,
      3,
      /no values/,
    ],
  ] as const) {
    const run = await paste(line, '.')
    assert.equal(run.code, code, line)
    assert.match(run.stderr, error)
    assert.doesNotMatch(run.stderr, /secret/)
  }
  assert.equal((await paste(`${ctl} get '' --prefix`, '.')).stdout, 'a\nNew York\n')
})

void test('surplus words that mean nothing are accepted', async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const ctl = `etcdctl --endpoints=${endpoint}`
  const comments = `# "one\\n\\nput c #fff # it's 'red\\n  # two\\nput d 1"\\n\\n\\n# end\\n`
  for (const [line, output] of [
    [`${ctl} put a --prev-kv true`, /^OK\n$/],
    [`${ctl} put a 1 --prev-kv true`, /^OK\na\ntrue\n$/],
    [`${ctl} get a z --keys-only true`, /^a\n\n$/],
    [`${ctl} get --keys-only true`, /^$/],
    [`${ctl} del a true --prev-kv True ''`, /^1\na\n1\n$/],
    [`${ctl} endpoint health --cluster True`, /is healthy/],
    [`${ctl} endpoint status status --write-out=table table`, /ENDPOINT/],
    [`ETCDCTL_ENDPOINTS=${endpoint} etcdctl endpoint health ${endpoint}`, /is healthy/],
    [`printf '%b' ${JSON.stringify(comments)} | ${ctl} txn`, /^SUCCESS/],
    [`${ctl} get c z`, /^c\n#fff\nd\n1"\n$/],
    [`! ${ctl} watch c z '' --rev=1 -- false`, /^PUT\nc\n/],
  ] as const) {
    const run = await paste(line, '.')
    assert.equal(run.code, 0, `${line}: ${run.stderr}`)
    assert.match(run.stdout, output)
  }
})

void test('txn reads a regular file to its end', async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const directory = await mkdtempDisposable(join(tmpdir(), 'txn-'))
  freeAfter(t, () => directory.remove())
  // The third section ends with the first read.
  await writeFile(join(directory.path, 'input'), `${'\nput a '.padEnd(65_536 - 3, 'x')}\n\n\nput b 1\n`)
  const run = await paste(`etcdctl --endpoints=${endpoint} txn < input`, directory.path)
  assert.equal(run.code, 3)
  assert.match(run.stderr, /more input follows/)
})

void test('del of a range leaves time to cancel on a terminal', { skip: skipWithoutTerminal }, async (t) => {
  const server = await ServerProcess.start(t)
  const { screen, exited } = inTerminal(t, [
    ...ourCtlCommand(),
    `--endpoints=${server.endpoint}`,
    'del',
    'a',
    'z',
  ])
  await screen.waitFor(/Keys between "a" and "z" will be deleted/)
  assert.equal(await exited, 0)
})
