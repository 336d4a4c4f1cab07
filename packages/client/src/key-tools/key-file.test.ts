import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { bytesOf, mvccpb, textOf } from '@etcd-ts/api'
import { entryText, FILE_END, fileStart } from './file-format.ts'
import { FileError } from './json-objects.ts'
import { checkFile, entriesOf } from './key-file.ts'
import { KeyLines } from './key-lines.ts'

type Row = readonly [key: string, value: string, lease: bigint]

async function read(content: string | Uint8Array, chunkBytes = 1000): Promise<Row[]> {
  const bytes = Buffer.from(content)
  const chunks: Buffer[] = []
  for (let at = 0; at < bytes.length; at += chunkBytes) chunks.push(bytes.subarray(at, at + chunkBytes))
  const rows: Row[] = []
  for await (const entries of entriesOf(
    await checkFile(
      () => Readable.from(chunks),
      () => undefined,
    ),
  ))
    for (const { key, value, lease } of entries) rows.push([textOf(key), textOf(value), lease])
  return rows
}

const rows: Row[] = [
  ['/app/foo', '\ufeff"é😀"\r\n\u202e\\', 0n],
  ['/b\udcff', '\0', -5n],
  ['/c', '\ufffd', 7587848943239472902n],
]
const lines = rows.map(([key, value, lease]) =>
  entryText(mvccpb.KeyValue.create({ key: bytesOf(key), value: bytesOf(value), lease })),
)
const exported = `${fileStart(bytesOf('/'), 1n, 7)}\n${lines.join(',\n')}${FILE_END}`

const oldRows: Row[] = [
  ['/a', '1234', 0n],
  ['\udcff\0', '', 7587848943239472902n],
]
const oldLines = [
  '{"key":"L2E=","create_revision":2,"mod_revision":7,"version":3,"value":"MTIzNA=="}',
  '{"key":"/wA=","create_revision":6,"mod_revision":6,"version":1,"lease":7587848943239472902}',
]
const oldHeader = '"header":{"cluster_id":14841639068965178418,"revision":7}'
const old = `{${oldHeader},"kvs":[${oldLines.join(',')}],"count":2}\n`

for (const [name, save] of Object.entries<(text: string) => string | Buffer>({
  'as written': (text) => text,
  'with a byte-order mark and CRLF': (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`,
  'in UTF-16': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'in UTF-16BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  'with one field per line': (text) => text.replace(/[{,]/g, '$&\r\t'),
  'with a comma too many or too few': (text) => text.replace('},', '}').replace(']', ',]'),
  'with quoted numbers and reversed fields': (text) =>
    JSON.stringify(JSON.parse(text.replace(/:(\d+)/g, ':"$1"')), (_, value: object) =>
      value.constructor === Object ? Object.fromEntries(Object.entries(value).reverse()) : value,
    ),
})) {
  test(`both formats are read ${name}, wherever chunks end`, async () => {
    for (const chunkBytes of [1, 2, 3, 7, 1000]) {
      assert.deepEqual(await read(save(exported), chunkBytes), rows)
      assert.deepEqual(await read(save(old), chunkBytes), oldRows)
    }
  })
}

test('UTF-16 without a byte-order mark is rejected, and the error names the NUL', async () => {
  const bytes = Buffer.from(old, 'utf16le')
  for (const each of [bytes, Buffer.from(bytes).swap16()])
    await assert.rejects(read(each), {
      name: 'FileError',
      message: /^line 1: .* NUL .*save the file as UTF-8$/,
    })
})

test('the entries of a range response are read without it', async () => {
  assert.deepEqual(await read(oldLines.join('\n')), oldRows)
  assert.deepEqual(await read('[{"key":"L2E=","value":"MTIzNA=="}]'), oldRows.slice(0, 1))
})

test('a file that is truncated at any byte is rejected', async () => {
  for (const text of [exported, old]) {
    const bytes = Buffer.from(text.trimEnd())
    for (let length = 0; length < bytes.length; length++)
      await assert.rejects(read(bytes.subarray(0, length)), FileError)
  }
})

for (const [line, cause] of [
  ['{"key": "/a", "value": "2"}', 'also on line 2'],
  ['{"key": "x", "value": ""}', 'outside'],
  ['{"key": "!", "value": ""}', 'outside'],
  ['{"key": "/b"}', '"value" is missing'],
  ['{"key": "", "value": ""}', 'empty'],
  ['{"key": "/b", "vaule": ""}', 'unknown field "vaule"'],
  ['{"key": "/b", "value": 0.5}', 'must be a string'],
  ['{"key": "/b", "value": {"key": "YQ=="}}', 'must be a string'],
  ['{"key": "/b", "value": "", "value": "x"}', 'twice'],
  ['{"key": "/b", "value": "", "value_base64": ""}', 'not both'],
  ['{"key": "/b", "value_base64": "%%"}', 'base64'],
  ['{"key": "/b", "value": "", "lease": "x"}', 'hexadecimal'],
  ['{"key": "/b", "value": "C:\\dir"}', 'backslash'],
  ['{"key": "/b", "value": "\\udc80"}', 'not Unicode'],
  ['{"key": "/b", "value": "caf\udce9"}', 'not UTF-8'],
  ['{"key": "/b", "value": "x}', 'closing quote'],
  ['{“key”: “/b”}', 'straight double quotes'],
  ['<<<<<<< HEAD', 'unexpected "<<<<<<<"'],
] as const) {
  test(`the error for ${line.toWellFormed()} names the line and the cause`, async () => {
    const text = `{"keys": [\r\n{"key": "/a", "value": "1"},\r\n${line}\r\n], "prefix": "/"}`
    await assert.rejects(read(bytesOf(text), 1), { message: new RegExp(`^line 3: .*${cause}`) })
  })
}

test('an error is reported for the line of its field, not that of its object or the next token', async () => {
  for (const [before, faults, after] of [
    [
      '{"keys": []',
      ['"revision": "x"', '"revision":', '"revision"', '"cluster": "x"', '"prefix": 1', '"x": 1'],
      '}',
    ],
    ['{', ['"revision": ,', '"revision"', '"prefix_base64": "%"'], '"keys": []}'],
    ['{', ['"keys": 1'], '}'],
    ['{"keys": [{"key": "a"', ['"value": 1', '"value": "", "lease": "x"'], '}]}'],
    [
      '{"prefix": "a", "keys": [{"key": "a", "value": ""}, {',
      ['"key": "a"', '"key": "b"', '"key": ""'],
      '"value": ""}]}',
    ],
    ['{"keys": [', ['{"key": "a", "value": ""'], '{"key": "b", "value": ""}]}'],
    ['{"keys": [', ['{"key": "a", "value": ""'], ']}'],
    ['{"keys": [', ['{"key": "a", "value": ""}'], ''],
    ['{"keys": []}', ['{"keys": ['], '{"key": "a", "value": ""}]}'],
    ['{"key": "YQ=="', ['"value": "x"', '"lease": "x"', '"value_base64": ""'], '}'],
    ['{"header": {', ['"cluster_id": "x"'], '}}'],
  ] as const)
    for (const fault of faults)
      await assert.rejects(read(`${before}\n\n${fault}\n${after}`, 1), /line 3: /, fault)
})

test('a key typed into a base64 file is not decoded', async () => {
  for (const fields of ['"key":"/app/foo"', '"key":"color"', '"key":"/app/foo","mod_revision":3'])
    await assert.rejects(read(old.replace(']', `,\n{${fields}}]`)), /line 2: "key" looks like text/)
})

test('two exports in one file are rejected, because they have two prefixes', async () => {
  await assert.rejects(read(`${exported}{"prefix": "", "keys": []}`), /one at a time/)
})

test('endless input is rejected at a limit', async () => {
  for (const [start, fill] of [
    ['{"', 'x'],
    ['', '['],
    ['', 'x'],
  ] as const) {
    const endless = function* (): Generator<Buffer> {
      for (yield Buffer.from(start); ;) yield Buffer.alloc(65_536, fill)
    }
    await assert.rejects(
      checkFile(
        () => Readable.from(endless()),
        () => undefined,
      ),
      FileError,
    )
  }
})

test('the size limit covers all strings of the open objects, and only those', async () => {
  const large = 'x'.repeat(17 * 1024 * 1024)
  await assert.rejects(read(`{"a": "${large}", "b": {"${large}"`, 1 << 20), /limit of 32 MiB/)
  const keys = ['a', 'b'].map((key) => ({ key, value: large }))
  assert.equal((await read(JSON.stringify({ keys }), 1 << 20)).length, 2)
})

test('similar keys are told apart as their table grows', () => {
  const keys = new KeyLines()
  for (let i = 1; i < 200_000; i += 2) assert.equal(keys.add(bytesOf(`/k/${i}`), i), undefined)
  for (let i = 1; i < 200_000; i++) assert.equal(keys.has(bytesOf(`/k/${i}`)), i % 2 === 1)
})
