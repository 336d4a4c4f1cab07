import assert from 'node:assert/strict'
import { test } from 'node:test'
import { statusTable } from '@etcd-ts/api'
import { Code, GrpcError } from '@etcd-ts/grpc/call'
import { clientError } from '../core/errors.ts'
import { errorOf } from './errors.ts'

void test('a full prefix is a definite failure, also with the code of the lock and election services', () => {
  for (const code of [Code.ResourceExhausted, Code.Unknown]) {
    const status = new GrpcError(code, `${statusTable.prefixQuotaExceeded.text}: "/a/" uses 9 of 10 bytes`)
    const { reason, outcome } = errorOf(clientError(status), true, undefined)
    assert.deepEqual([reason, outcome], ['prefixQuotaExceeded', 'failed'])
  }
})
