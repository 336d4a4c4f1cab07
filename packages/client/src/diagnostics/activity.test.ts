import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdts } from '@etcd-ts/api'
import { type Activity, type HotKey, mergeActivity } from './activity.ts'

void test('an Activity can be built without keys, which can be read without a check', () => {
  const built: Activity = { members: [], clients: [], prefixes: [], watchers: [], slowRequests: [] }
  const keys: Activity['keys'] = mergeActivity([]).keys
  assert.deepEqual(mergeActivity([]), { ...built, keys: keys satisfies readonly HotKey[] })
})

void test('a response may lack the newer fields', () => {
  const whole = etcdts.ActivityResponse.create()
  const { keys: _keys, watchers: _watchers, leasesWithoutKeys: _leases, ...older } = whole
  assert.deepEqual(mergeActivity([older]), mergeActivity([whole]))
})
