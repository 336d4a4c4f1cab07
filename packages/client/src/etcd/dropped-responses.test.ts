import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Code, GrpcError } from '@etcd-ts/grpc/call'
import { clientError } from '../core/errors.ts'
import { errorOf } from './errors.ts'

for (const [message, outcome] of [
  ['the client has read nothing of its response for too long', 'unknown'],
  [
    'the client does not read, and there is no memory for another response that waits for it; the write has been applied',
    'unknown',
  ],
  ['etcdserver: the disk of member 8e9e05c52164694d is full', 'failed'],
] as const) {
  void test(`a write has the outcome ${outcome} after: ${message}`, () => {
    const error = clientError(new GrpcError(Code.ResourceExhausted, message))
    assert.equal(errorOf(error, true, undefined).outcome, outcome)
    assert.equal(errorOf(error, false, undefined).outcome, 'failed')
  })
}
