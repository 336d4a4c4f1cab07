// Random keys and values, quoted in every way that `etcdctl txn` and `watch -i` read, must arrive as they were meant.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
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
  const txn = (input: string): string => `printf '${input}' | ${ctl} txn`
  assert.equal((await paste(`${ctl} put a 'New York' ''`, '.')).code, 0)
  for (const [line, code, error] of [
    [`${ctl} put a Los secret`, 128, /at most 2 arguments/],
    [txn('\\nput a San secret\\n\\n\\n'), 128, /at most 2 arguments/],
    [txn('ver("a") = "1" ver("b") = "1"\\nput a 1\\n\\n\\n'), 3, /malformed comparison/],
    [txn('\\nput a 1\\n\\n\\nput b 1\\n'), 3, /more input follows/],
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
