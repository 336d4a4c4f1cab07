import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LimitLog } from './limit-log.ts'
import { type LogFields, silentLogger } from './logger.ts'

void test('each limit is logged once per interval, with the total of its rejections', () => {
  const lines: unknown[] = []
  const warn = (_: string, { limit, total }: LogFields = {}): void => void lines.push([limit, total])
  let nowMs = 0
  const log = new LimitLog({ ...silentLogger, warn }, { monotonicMs: () => nowMs })
  for (nowMs of [0, 9999, 10_000]) assert.equal(log.exceeded('write request').reason, 'requestTooLarge')
  assert.equal(log.exceeded('pending writes').reason, 'tooManyRequests')
  assert.deepEqual(lines, [
    ['write request', 1],
    ['write request', 3],
    ['pending writes', 1],
  ])
})
