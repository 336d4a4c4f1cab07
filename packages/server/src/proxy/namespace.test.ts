import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { methodTable } from '../api/rpc/method-table.ts'
import { namespaced } from './namespace.ts'

/** A renewal needs permissions on the lease's keys, but neither its request nor its response names one. */
const EXEMPT = [etcdserverpb.LeaseService.LeaseKeepAlive.path]

// The proxy forwards an unlisted method unchanged, which would let a client out of its namespace.
void test('every method that needs permissions on keys is confined to the namespace, or exempt', () => {
  const rewritings = namespaced(Buffer.from('tenant/'))
  const unconfined = [...methodTable].filter(([path, { needs }]) => needs === 'keys' && !rewritings.has(path))
  assert.deepEqual(
    unconfined.map(([path]) => path),
    EXEMPT,
  )
})
