// The timed form of tests/src/growth: sends each shape of request at the default limits and at a tenth of them.
//
//   node benchmarks/request-growth.mjs [--seconds 90] [--seed 1] [--match REGEXP] [--verbose]
//
// It exits with 1 if a request holds the main thread for more than 100 ms, or its cost grows too fast, three times in a row.
import { parseArgs } from 'node:util'
import { SeededRandom } from '@etcd-ts/testkit'
import { GROWTH_MAX, MeteredMember } from '../tests/dist/growth/metered-member.js'
import { allShapes, hardShapes } from '../tests/dist/growth/shapes.js'

const HELD_MS_MAX = 100
/** A shorter time is mostly noise, so it counts as this. */
const BUSY_MS_MIN = 10
const ATTEMPTS = 3

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '90' },
    seed: { type: 'string', default: '1' },
    match: { type: 'string', default: '' },
    verbose: { type: 'boolean', default: false },
  },
})
const pattern = new RegExp(values.match)
const shapes = [...hardShapes, ...allShapes(new SeededRandom(Number(values.seed)))].filter(({ name }) =>
  pattern.test(name),
)
const isWithin = ({ heldMs, growth }) => heldMs <= HELD_MS_MAX && growth <= GROWTH_MAX
const lineOf = ({ name, bytes, status, heldMs, busyMs, growth }) =>
  `held ${heldMs.toFixed(0)} ms, busy ${busyMs.toFixed(0)} ms, growth ${growth.toFixed(1)}, status ${status}, ${bytes} bytes: ${name}`

async function measure(member, shape, bytes) {
  const requests = [shape.build(bytes / 10), shape.build(bytes)]
  for (let attempt = 1; ; attempt++) {
    const small = await member.measure(requests[0])
    const large = await member.measure(requests[1])
    const result = {
      ...large,
      name: shape.name,
      bytes,
      attempt,
      growth: large.busyMs / Math.max(small.busyMs, BUSY_MS_MIN),
    }
    if (isWithin(result) || attempt === ATTEMPTS) return result
  }
}

const cleanups = []
const results = []
let tried = 0
try {
  const endMs = performance.now() + 1000 * Number(values.seconds)
  const member = await MeteredMember.start({ after: (cleanup) => cleanups.push(cleanup) }, 'time', 1_500_000)
  for (; tried < shapes.length && performance.now() < endMs; tried++) {
    for (const bytes of shapes[tried].limitsBytes) {
      const result = await measure(member, shapes[tried], bytes)
      results.push(result)
      if (values.verbose || !isWithin(result))
        console.log(`${isWithin(result) ? 'ok' : 'OVER'} ${lineOf(result)}`)
    }
  }
} finally {
  for (const cleanup of cleanups) await cleanup()
}
const over = results.filter((result) => !isWithin(result)).length
const repeated = results.filter(({ attempt }) => attempt > 1).length
console.log(
  `${tried} of ${shapes.length} shapes, ${results.length} requests, ${repeated} repeated, ${over} over`,
)
for (const figure of ['heldMs', 'growth'])
  for (const result of results.toSorted((a, b) => b[figure] - a[figure]).slice(0, 3))
    console.log(lineOf(result))
process.exitCode = over > 0 ? 1 : 0
