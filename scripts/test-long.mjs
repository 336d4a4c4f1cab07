// `npm run test:long [-- --minutes N] [--kubernetes]`: the cases and seeds for which CI has no time. It needs the programs
// that `.ci/run` installs. After one round, further rounds with new seeds start until N minutes have passed.
// ETCD_TS_SEED sets the first seed, and ETCD_TS_SCALE multiplies the length.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'

/** The cases that CI skips: the testkit's `longCase` marks them. */
const CASES = { scale: 1, patterns: ['--long-cases'] }

/** Each multiplies CI's seeds and operations by its `scale`. */
const SEEDED = [
  { scale: 10, patterns: ['corruption/campaign'] },
  {
    scale: 2,
    patterns: [
      'tests/src/growth/',
      'tests/src/hostile/',
      'crash/crash-points',
      'simulation/snapshot-crash',
      ...['read/deferred-reads', 'read/large-reads', 'store-model', 'write/large-writes'].map(
        (name) => `mvcc/src/${name}.test`,
      ),
      ...['kills', 'partitions', 'remove-leader', 'replace'].map((name) => `/cluster-${name}.test`),
    ],
  },
  { scale: 3, patterns: ['cluster', 'member', 'lease', 'lock'].map((name) => `/${name}-simulation.test`) },
  {
    scale: 10,
    patterns: [
      '/auto-simulation.test',
      '/whole-simulation.test',
      '/liveness.test',
      'raft/src/simulation/',
      '/raft-wal-simulation.test',
    ],
  },
]

/** More than any test takes in one round. */
const SEEDS_PER_ROUND = 1000

const { values: options } = parseArgs({
  options: { minutes: { type: 'string', default: '0' }, kubernetes: { type: 'boolean' } },
})
if (!(Number(options.minutes) >= 0)) throw new Error('--minutes must be a number')
const endMs = performance.now() + Number(options.minutes) * 60_000
const root = fileURLToPath(new URL('..', import.meta.url))
const failedCommands = []
let runs = 0

function run(variables, args) {
  runs++
  const { status } = spawnSync('npm', args, {
    cwd: root,
    env: { ...process.env, ...variables },
    stdio: 'inherit',
  })
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`)
  if (status !== 0) failedCommands.push([...assignments, 'npm', ...args].join(' '))
}

function runTests({ scale, patterns }, variables = {}) {
  const ETCD_TS_SCALE = String(scale * Number(process.env.ETCD_TS_SCALE || 1))
  run({ CI: 'true', ETCD_TS_SCALE, ...variables }, ['test', '--silent', '--', ...patterns])
}

runTests(CASES)
if (options.kubernetes)
  for (const name of ['kubernetes', 'chart']) run({}, ['run', '--silent', `test:${name}`])
const firstSeed = Number(process.env.ETCD_TS_SEED || 1)
for (let i = 0; i < SEEDED.length || performance.now() < endMs; i++) {
  const round = Math.floor(i / SEEDED.length)
  runTests(SEEDED[i % SEEDED.length], { ETCD_TS_SEED: String(firstSeed + round * SEEDS_PER_ROUND) })
}
for (const command of failedCommands) console.log(`Failed; to repeat it: ${command}`)
console.log(`${runs - failedCommands.length} of ${runs} runs passed`)
process.exitCode = failedCommands.length === 0 ? 0 : 1
