// The process of one run. It tells its parent when it is ready, waits for a message, and sends the result. When it exits, the
// kernel removes the processes, mounts and network devices of its namespaces.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type RowPlan, prepareRow } from './row.ts'
import { type TrialPlan, prepareTrial } from './saturation.ts'

assert.equal(process.pid, 1, 'a run changes mounts and the network, so it needs its own namespaces')
process.setMaxListeners(0)
process.on('disconnect', () => process.exit(1))
const { plan, logs } = JSON.parse(process.argv[2]!) as { plan: RowPlan | TrialPlan; logs: string }
const measure = await ('fault' in plan ? prepareRow(plan, logs) : prepareTrial(plan, logs))
process.send!('ready')
await once(process, 'message')
process.send!(await measure(), () => process.exit())
