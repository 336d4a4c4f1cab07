import assert from 'node:assert/strict'
import { constants } from 'node:os'
import { test } from 'node:test'
import { BackendError } from '@etcd-ts/backend'
import { dataPaths } from '@etcd-ts/data-dir'
import { describeStartFailure } from './start-failure.ts'

for (const name of ['ENOSPC', 'EDQUOT'] as const) {
  void test(`the advice for ${name} from LMDB is to free space`, () => {
    const cause = Object.assign(new Error('no room'), { code: constants.errno[name] })
    const { advice } = describeStartFailure(
      new BackendError('openFailed', 'cannot open', { cause }),
      dataPaths('data'),
    )
    assert.match(advice ?? '', /^free some space/)
  })
}
