import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesOf, textOf } from '@etcd-ts/api'
import { everything, type Keys, prefix, range } from '@etcd-ts/client/web'
import { compareKeys, endOf } from './key-order.ts'
import { joined, within } from './access.ts'

function shown(ranges: readonly Keys[]): string[] {
  return ranges.map(({ from, to }) => `${textOf(from)}..${to === undefined ? '' : textOf(to)}`)
}

test('permissions that overlap or touch are one range', () => {
  const ranges = [range('m', 'p'), range('a', 'c'), range('b', 'd'), range('d', 'e'), range('n')]
  assert.deepEqual(shown(joined(ranges)), ['a..e', 'm..'])
})

test('a folder is limited to the readable ranges', () => {
  const ranges = joined([prefix('/app/a/'), prefix('/app/c/'), prefix('/web/')])
  assert.deepEqual(shown(within(ranges, prefix('/app/'))), ['/app/a/../app/a0', '/app/c/../app/c0'])
  assert.deepEqual(shown(within(ranges, prefix('/app/c/deep/'))), ['/app/c/deep/../app/c/deep0'])
  assert.deepEqual(shown(within(ranges, prefix('/other/'))), [])
  assert.deepEqual(shown(within([everything], prefix('/x'))), ['/x../y'])
})

test('keys are in the order of their bytes', () => {
  const keys = ['a', 'a/', 'a0', 'é', '\uffee', '🦊', '\udcff']
  assert.deepEqual([...keys].reverse().toSorted(compareKeys), keys)
  assert.deepEqual([...endOf('a')], [...bytesOf('a'), 0])
})
