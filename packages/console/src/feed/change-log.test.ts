import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ChangeLog } from './change-log.ts'
import type { KeyEvent } from './key-event.ts'

function event(key: string, version = 2, type: KeyEvent['type'] = 'changed'): KeyEvent {
  return { key, version, type, revision: 1, atMs: undefined }
}

function round(folder: string, keys: number, version?: number): KeyEvent[] {
  return Array.from({ length: keys }, (_, i) => event(`${folder}${i}`, version))
}

function linesOf(log: ChangeLog, nowMs = 0): string[] {
  const { changes, heartbeats } = log.digest(nowMs)
  return [
    ...changes.map(({ type, key, times }) => `${type} ${key} ×${times}`),
    ...heartbeats.map(({ folder, keys }) => `${keys} in ${folder}`),
  ]
}

test('repeated updates of one key take one line', () => {
  const log = new ChangeLog()
  log.add([event('/a', 1, 'created'), event('/a'), event('/b'), event('/a'), event('/a')], 0)
  assert.deepEqual(linesOf(log), ['changed /a ×3', 'changed /b ×1', 'created /a ×1'])
})

test('thousands of heartbeats take one line, and an earlier change and a deletion stay', () => {
  const log = new ChangeLog()
  log.add([event('/config'), event('/nodes/1', 1, 'created')], 0)
  for (let i = 0; i < 3; i++) log.add(round('/nodes/', 5000), 0)
  log.add([event('/nodes/7', 0, 'deleted')], 0)
  assert.deepEqual(linesOf(log), ['deleted /nodes/7 ×1', 'changed /config ×1', '5000 in /nodes/'])
})

test('Kubernetes leases and keys with high versions are heartbeats at first sight', () => {
  const log = new ChangeLog()
  log.add([...round('/registry/leases/kube-node-lease/', 5), ...round('/old/', 9, 500)], 0)
  assert.deepEqual(linesOf(log), ['9 in /old/', '5 in /registry/leases/kube-node-lease/'])
})

test('the edit of an old key and a rollout are no heartbeats, until the updates go on', () => {
  const log = new ChangeLog()
  const pod = event('/pods/web')
  log.add(
    [...round('/registry/leases/', 5), event('/config', 500), event(pod.key, 1, 'created'), pod, pod, pod],
    0,
  )
  const lines = [
    'changed /pods/web ×3',
    'created /pods/web ×1',
    'changed /config ×1',
    '5 in /registry/leases/',
  ]
  assert.deepEqual(linesOf(log), lines)
  for (let i = 0; i < 7; i++) log.add([pod], 0)
  assert.deepEqual(linesOf(log), [...lines.slice(2), '1 in /pods/'])
})

test('keys that are updated rarely are no heartbeats', () => {
  const log = new ChangeLog()
  for (const hour of [0, 1, 2]) log.add(round('/config/', 5), hour * 3_600_000)
  assert.deepEqual(log.digest(7_200_000).heartbeats, [])
})

test('the log is bounded', () => {
  const log = new ChangeLog()
  log.add(round('/', 30_000), 0)
  assert.deepEqual([log.newest().length, log.newest()[0]!.key], [10_000, '/29999'])
})
