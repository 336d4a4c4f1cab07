// The process of one run. It keeps in step with the runs beside it, and sends its parent the result. When it exits, the
// kernel removes the processes, mounts and network devices of its namespaces.
import assert from 'node:assert/strict'
import { prepareMildRow } from './mild/row.ts'
import { prepareRow } from './row.ts'
import { waitForOtherRuns } from './sandbox.ts'
import { prepareTrial } from './saturation.ts'
import type { Run } from './side-by-side.ts'

assert.equal(process.pid, 1, 'a run changes mounts and the network, so it needs its own namespaces')
process.setMaxListeners(0)
process.on('disconnect', () => process.exit(1))
const { plan, logs } = JSON.parse(process.argv[2]!) as { plan: Run['plan']; logs: string }
const measure = await ('isMild' in plan
  ? prepareMildRow(plan, logs)
  : 'fault' in plan
    ? prepareRow(plan, logs)
    : prepareTrial(plan, logs))
await waitForOtherRuns()
process.send!(await measure(), () => process.exit())
