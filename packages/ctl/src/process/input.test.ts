import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesOf } from '@etcd-ts/api'
import { Input } from './input.ts'

const littleEndian = (text: string): Buffer => Buffer.from(text, 'utf16le')

/** All lines of `bytes`, which come in chunks of `size`. */
async function linesOf(bytes: Uint8Array, size: number): Promise<string[]> {
  let at = 0
  const input = new Input(() => {
    const chunk = bytes.subarray(at, (at += size))
    return Promise.resolve(chunk.length === 0 ? undefined : chunk)
  })
  const lines: string[] = []
  for (let line = await input.readLine(); line !== undefined; line = await input.readLine()) lines.push(line)
  return lines
}

const text = 'put é "漢"\n\nĊ a\n'
const lines = ['put é "漢"', '', 'Ċ a']
for (const { name, bytes } of [
  { name: 'UTF-8', bytes: Buffer.from(text) },
  { name: 'UTF-8 without a last newline', bytes: Buffer.from(text.slice(0, -1)) },
  {
    name: 'UTF-8 with a byte-order mark and CRLF',
    bytes: Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`),
  },
  { name: 'UTF-8 with carriage returns alone', bytes: Buffer.from(text.replaceAll('\n', '\r')) },
  { name: 'UTF-16', bytes: littleEndian(`\ufeff${text}`) },
  {
    name: 'UTF-16 with a byte-order mark and CRLF',
    bytes: littleEndian(`\ufeff${text.replaceAll('\n', '\r\n')}`),
  },
  { name: 'UTF-16, big end first', bytes: littleEndian(`\ufeff${text.slice(0, -1)}`).swap16() },
])
  for (const size of [1, 2, 3, 1000])
    void test(`lines in ${name}, ${size} bytes at a time`, async () => {
      assert.deepEqual(await linesOf(bytes, size), lines)
    })

void test('bytes that are not UTF-8 are kept', async () => {
  const [line = ''] = await linesOf(Buffer.of(0x61, 0xff, 0x0a), 10)
  assert.deepEqual(bytesOf(line), Buffer.of(0x61, 0xff))
})

void test('a NUL in a value is kept', async () => {
  assert.deepEqual(await linesOf(Buffer.from('put a "\0"\n'), 10), ['put a "\0"'])
})

void test('UTF-16 without a byte-order mark is rejected, and the error names the NUL', async () => {
  for (const bytes of [littleEndian(text), littleEndian(text).swap16(), littleEndian(`\n${text}`)])
    await assert.rejects(
      linesOf(bytes, 1),
      /^Error: standard input: line \d: .* NUL .*save the file as UTF-8$/,
    )
})

void test('invalid UTF-16 is rejected', async () => {
  await assert.rejects(
    linesOf(littleEndian('\ufeffa\n\ud800\n'), 10),
    /standard input: line 2: .*save the file as UTF-8/,
  )
})

void test('what follows a line is read as it is', async () => {
  const chunks = [Buffer.from('\ufeffb\r\n'), Buffer.from('secret\r\n\ufeffa')]
  const input = new Input(() => Promise.resolve(chunks.pop()))
  assert.equal(await input.readLine(), 'secret')
  assert.deepEqual(await input.readAll(), Buffer.from('\ufeffa\ufeffb\r\n'))
})
