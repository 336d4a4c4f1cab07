// `npm run surface`: adds what is new in this build to the record of the public surface.
import { ManualScope } from '@etcd-ts/testkit'
import { recordDirectory, surfaceOfBuild, updateRecord } from './record.ts'

const scope = new ManualScope()
try {
  const breaks = updateRecord(recordDirectory, await surfaceOfBuild(scope))
  if (breaks.length > 0) {
    console.error(
      `This build breaks existing programs, so the record is unchanged:\n  ${breaks.join('\n  ')}`,
    )
    process.exitCode = 1
  }
} finally {
  await scope.end()
}
