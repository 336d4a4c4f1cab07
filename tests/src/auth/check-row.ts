// Checks the rows of matrix.ts against a running member.
import assert from 'node:assert/strict'
import type { GrpcClient } from '@etcd-ts/testkit'
import type { Caller, Row } from './matrix.ts'
import { addRole, addUser, signIn } from './users.ts'
import { type Wire, jsonOf } from './wires.ts'

export type Tokens = Partial<Record<Caller, string>>

const FORGED = 'abcdefghijklmnop.1'

/** The error that each caller gets for a call that it may not make. */
const rejections: Readonly<Record<Caller, string>> = {
  nobody: 'user name is empty',
  forger: 'invalid auth token',
  plain: 'permission denied',
  reader: 'permission denied',
  writer: 'permission denied',
  root: 'permission denied',
}
const OF_AUTH = /(?:user name is empty|invalid auth token|permission denied|revision of auth store is old)$/
const TIMED_OUT = 'etcdserver: request timed out'

/** Creates the users of the matrix, except `root`. */
export async function addCallers(grpc: GrpcClient): Promise<void> {
  await addRole(grpc, 'reader', [['READ', 'k', 'l']])
  await addRole(grpc, 'writer', [['WRITE', 'k', 'l']])
  await addUser(grpc, 'plain')
  await addUser(grpc, 'reader', 'reader')
  await addUser(grpc, 'writer', 'writer')
}

export async function signInCallers(grpc: GrpcClient): Promise<Tokens> {
  const tokens: Tokens = { forger: FORGED }
  for (const name of ['plain', 'reader', 'writer', 'root'] as const) tokens[name] = await signIn(grpc, name)
  return tokens
}

/** Sends a row's request, and asserts that it is rejected if and only if the caller lacks permission. */
export async function checkRow(row: Row, wire: Wire, caller: Caller, tokens: Tokens): Promise<void> {
  const { method, request, may, count } = row
  const { responses, error } = await wire.call(method, request, { token: tokens[caller], count })
  // On a watch stream, only the watcher is cancelled; the stream stays open.
  const status = error || ((responses[0] as { cancelReason?: string } | undefined)?.cancelReason ?? '')
  const what = `${method.path} ${jsonOf(method, request)} by ${wire.name} as ${caller}: "${status}"`
  if (may.includes(caller)) {
    assert.doesNotMatch(status, OF_AUTH, what)
    return
  }
  // A timeout during a leader election says nothing about permissions, so retry.
  if (status.includes(TIMED_OUT)) return checkRow(row, wire, caller, tokens)
  const text = `etcdserver: ${rejections[caller]}`
  assert.ok(status.endsWith(text), `${what}, expected ${text}`)
  if (error !== '') assert.deepEqual(responses, [], what)
}
