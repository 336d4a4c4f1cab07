// Random keys and values, quoted in every way that `etcdctl txn` and `watch -i` read, must arrive as they were meant.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { OutputLog, SeededRandom, ServerProcess, firstSeed, freeAfter, ourCtlCommand } from '@etcd-ts/testkit'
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

void test('put warns of the arguments that it ignores, without showing them, also in a transaction', async (t) => {
  const server = await ServerProcess.start(t)
  const ctl = `etcdctl --endpoints=${server.endpoint}`
  const warning = 'Warning: put ignores the arguments after the value. Quote a value that contains spaces.\n'
  const get = `${ctl} get a --print-value-only`
  for (const [line, stdout, stderr] of [
    [`${ctl} put a New York && ${get}`, 'OK\nNew\n', warning],
    [`printf '\\nput a San Jose\\n\\n\\n' | ${ctl} txn && ${get}`, 'SUCCESS\n\nOK\nSan\n', warning],
    // The reader of standard error has left.
    [`exec 3> >(:); wait $!; ${ctl} put a Los Angeles 2>&3 && ${get}`, 'OK\nLos\n', ''],
    [`${ctl} put a 'New York' --lease 0`, 'OK\n', ''],
  ] as const)
    assert.deepEqual(await paste(line, '.'), { code: 0, stdout, stderr })
})
