import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { run } from '../../main.ts'
import { MemoryIo } from '../../testing/memory-io.ts'

const put = (key: string): object => ({ request_put: { key } })
const lines = [
  { user: 'alice', method: 'Put', request: { key: 'a' }, revision: 2 },
  { user: 'bob', method: 'DeleteRange', request: { key: 'a', range_end: 'c' }, revision: 3 },
  { certificate: 'web-1', method: 'Put', request: { key: 'c' }, revision: 4 },
  {
    user: 'alice',
    method: 'Txn',
    request: { compare: [{ key: 'c' }], success: [put('a')], failure: [put('b')] },
    succeeded: false,
    revision: 5,
  },
  { method: 'PUT', request: { path: '/v2/keys/dir/x' }, index: 9 },
  { method: 'DELETE', request: { path: '/v2/keys/dir' }, index: 10 },
  { user: 'bob', method: 'Range', request: { key: 'b' }, result: 'etcdserver: permission denied' },
  { user: 'root', method: 'UserAdd', request: { name: 'carol' }, revision: 5 },
  { user: 'bob', method: 'DeleteRange', request: { key: 'x' }, revision: 5, changed: false },
].map((line, i) => ({
  time: `2026-01-31T10:00:0${i}.000Z`,
  address: '10.0.0.7',
  result: 'ok',
  ...line,
}))
const textOf = (from: number, to?: number): string =>
  lines
    .slice(from, to)
    .map((line) => `${JSON.stringify(line)}\n`)
    .join('')

void describe('etcdctl audit', () => {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-audit-'))
  const path = join(folder, 'audit.json')
  before(() => {
    writeFileSync(join(folder, 'audit-2026-01-31T10-00-00.500.json.gz'), gzipSync(textOf(0, 1)))
    writeFileSync(join(folder, 'audit-2026-01-31T10-00-01.500.json'), textOf(1, 2))
    writeFileSync(join(folder, 'audit-of-others.json'), 'no line')
    writeFileSync(path, textOf(2))
  })
  after(() => rmSync(folder, { recursive: true }))

  /** @param found the indexes of the lines that are shown */
  for (const { args, found } of [
    { args: [], found: [0, 1, 2, 3, 4, 5, 6, 7, 8] },
    { args: ['a'], found: [0, 1] },
    { args: ['b'], found: [1, 3, 6] },
    { args: ['b', 'd'], found: [1, 2, 3, 6] },
    { args: ['c', '--from-key'], found: [2, 8] },
    { args: ['/dir/', '--prefix'], found: [4, 5] },
    { args: ['--prefix'], found: [0, 1, 2, 3, 4, 5, 6, 8] },
    { args: ['--by', 'alice'], found: [0, 3] },
    { args: ['--by', 'web-1'], found: [2] },
    { args: ['b', '--by=bob', '--rev=3'], found: [1] },
    { args: ['--rev=5'], found: [3] },
  ])
    void test(args.join(' ') || 'all lines', async () => {
      const io = new MemoryIo()
      assert.equal(await run(['audit', path, ...args, '-w', 'json'], io), 0)
      const expected = found.map((i) => `${JSON.stringify(lines[i])}\n`).join('')
      assert.deepEqual([io.stdout, io.stderr], [expected, ''])
    })

  void test('the simple format', async () => {
    const io = new MemoryIo()
    assert.equal(await run(['audit', path, 'b'], io), 0)
    assert.equal(
      io.stdout,
      [
        '2026-01-31T10:00:01.000Z bob 10.0.0.7: DeleteRange {"key":"a","range_end":"c"}: revision 3',
        '2026-01-31T10:00:03.000Z alice 10.0.0.7: Txn {"compare":[{"key":"c"}],"success":[{"request_put":{"key":"a"}}],"failure":[{"request_put":{"key":"b"}}]}: revision 5',
        '2026-01-31T10:00:06.000Z bob 10.0.0.7: Range {"key":"b"}: etcdserver: permission denied',
        '',
      ].join('\n'),
    )
  })

  void test('a deletion that found nothing', async () => {
    const io = new MemoryIo()
    assert.equal(await run(['audit', path, 'x'], io), 0)
    const call = 'bob 10.0.0.7: DeleteRange {"key":"x"}'
    assert.equal(io.stdout, `2026-01-31T10:00:08.000Z ${call}: nothing to change\n`)
  })

  void test('a truncated line, and one with a different line ending', async () => {
    const damaged = join(folder, 'damaged')
    writeFileSync(
      damaged,
      `\ufeff${textOf(0, 1).replace('\n', '\r\n')}{"time":"2026-\n\n${textOf(1, 2).trim()}`,
    )
    const io = new MemoryIo()
    assert.equal(await run(['audit', damaged, '-w', 'json'], io), 0)
    assert.equal(io.stdout, textOf(0, 2))
    assert.equal(io.stderr, `${damaged}:2: malformed audit log entry\n`)
  })

  void test('a file that is not there', async () => {
    const io = new MemoryIo()
    assert.equal(await run(['audit', `${path}.old`], io), 1)
    assert.equal(io.stderr, `Error: open ${path}.old: no such file or directory\n`)
  })
})
