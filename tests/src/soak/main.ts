// `npm run soak`: a cluster under load for hours. tests/README.md describes it.
import { inspect, parseArgs } from 'node:util'
import { ManualScope, firstSeed } from '@etcd-ts/testkit'
import { type SoakOptions, soak } from './soak.ts'

const USAGE = 'usage: npm run soak -- [--minutes 120] [--out soak-out] [--cgroup DIRECTORY]'

function readArguments(): Pick<SoakOptions, 'minutes' | 'directory' | 'cgroup'> {
  try {
    const { values } = parseArgs({
      options: {
        minutes: { type: 'string', default: '120' },
        out: { type: 'string', default: 'soak-out' },
        cgroup: { type: 'string' },
      },
    })
    const minutes = Number(values.minutes)
    if (!(minutes > 0 && minutes < Infinity)) throw new Error('--minutes must be a positive number')
    return { minutes, directory: values.out, cgroup: values.cgroup }
  } catch (error) {
    console.error(`${(error as Error).message}\n${USAGE}`)
    process.exit(2)
  }
}

function fail(error: unknown): void {
  console.error(`FAILED: ${inspect(error)}`)
  process.exitCode = 1
}

const options = readArguments()
const scope = new ManualScope()
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    console.error(`interrupted; the samples so far and their picture are in ${options.directory}`)
    // Ctrl-C also stops the members, so the errors that follow mean nothing.
    const exit = (): never => process.exit(130)
    scope.end().then(exit, exit)
  })
}
await soak(scope, { ...options, seed: firstSeed, print: console.log }).catch(fail)
// This reports the members that have crashed or logged an internal error.
await scope.end().catch(fail)
if (process.exitCode === undefined) console.log('passed')
// After a failure, a fault may still be waiting for a member.
process.exit()
