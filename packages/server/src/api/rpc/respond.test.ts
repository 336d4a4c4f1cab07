import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { BackendError } from '@etcd-ts/backend'
import { Code, GrpcError, InternalStatus } from '@etcd-ts/grpc'
import { statusOf } from './respond.ts'

for (const { error, code } of [
  { error: new ApiError('compacted'), code: Code.OutOfRange },
  { error: new GrpcError(Code.Unavailable, 'deliberate'), code: Code.Unavailable },
  { error: new BackendError('transferFailed', 'cannot write'), code: Code.Unknown },
  { error: Object.assign(new Error('no space left on device'), { code: 'ENOSPC' }), code: Code.Unknown },
])
  void test(`a client sees the error "${error.message}"`, () =>
    assert.deepEqual(statusOf(error), { code, message: error.message }))

for (const error of [
  new Error('plain'),
  new TypeError('x is not a function'),
  Object.assign(new RangeError('out of range'), { code: 'ERR_OUT_OF_RANGE' }),
])
  void test(`the exception "${error.message}" is internal`, () =>
    assert.deepEqual(statusOf(error), new InternalStatus(error)))
