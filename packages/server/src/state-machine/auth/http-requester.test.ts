import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseBasic } from './http-requester.ts'

function basic(text: string): string {
  return `Basic ${Buffer.from(text).toString('base64')}`
}

for (const [header, expected] of [
  [basic('root:pw'), { name: 'root', password: 'pw' }],
  [basic('root:'), { name: 'root', password: '' }],
  [basic('root:a:b'), { name: 'root', password: 'a:b' }],
  [basic('é:ü'), { name: 'é', password: 'ü' }],
  [basic('root:pw').replace('Basic', 'bASIC'), { name: 'root', password: 'pw' }],
  [basic('root'), undefined],
  ['Basic', undefined],
  ['Basic !', undefined],
  ['Bearer cm9vdDpwdw==', undefined],
  ['Basic cm9vdDpwdw', undefined],
  ['Basic  cm9vdDpwdw==', undefined],
] as const)
  void test(`credentials in "${header}"`, () => assert.deepEqual(parseBasic(header), expected))
