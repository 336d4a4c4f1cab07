import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdts } from '@etcd-ts/api'
import { mergeActivity } from '@etcd-ts/client/diagnostics'
import { frame } from './frame.ts'

const client = { address: '2001:db8::1', port: 5, user: 'eve\x1b[2J\n\u009b\u202e' }
const key = Buffer.from(`/\x1b]0;x\x07\xff${'k'.repeat(100)}`, 'latin1')
const twelve = <Row>(rowOf: (i: number) => Row): Row[] => Array.from({ length: 12 }, (_, i) => rowOf(i))

const response = etcdts.ActivityResponse.decode(
  etcdts.ActivityResponse.encode({
    name: 'm1',
    load: { durationMs: 10_000, requests: 1000, writes: { count: 1000, p50Us: 1500, p99Us: 24_000 } },
    clients: twelve((i) => ({
      client: { ...client, address: `10.0.0.${i}`, port: 0 },
      method: 'Put',
      requests: i * 10,
    })),
    prefixes: twelve((i) => ({ prefix: Buffer.concat([Buffer.from(`${i}`), key]), writes: i })),
    watchStreams: twelve((i) => ({ client, key, watchers: 1, revisionsBehind: i })),
    slowRequests: twelve((i) => ({ client, key, method: 'Range', tookMs: 100 + i })),
  }),
)
const snapshot = { ...mergeActivity([response, response]), missing: [], slowMs: 100 }
const linesOf = (width: number, height: number): string[] =>
  frame(snapshot, { width, height }).map(({ text }) => text)

void test('the figures of all members are added up, the busiest first', () => {
  const text = linesOf(Infinity, Infinity).join('\n')
  assert.match(text, /^m1 +100 +0 +- +100 +1\.5\/24 /m)
  assert.match(text, /^BUSIEST CLIENTS.*\n10\.0\.0\.11 +eve\\x1b\[2J\\n\\u009b\\u202e +22 /m)
  assert.match(text, /^WATCHING CLIENTS.*\n\[2001:db8::1\]:5 .* 11 +\/\\x1b\]0;x\\a\\xffk/m)
})

void test('a frame is plain text that fits any terminal', () => {
  for (const [width, height] of [
    [1, 1],
    [20, 10],
    [40, 24],
    [80, 24],
    [200, 60],
  ] as const) {
    const lines = linesOf(width, height)
    assert.ok(lines.length <= height)
    for (const line of lines) assert.ok(line.length <= width && /^[ -~…]*$/.test(line), line)
  }
  assert.match(linesOf(80, 24).join('\n'), /SYNC MS.*BUSIEST.*HOTTEST.*WATCHING.*SLOW REQUESTS.*\n./s)
})
