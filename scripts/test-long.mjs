// `npm run test:long [-- --minutes N] [--kubernetes]`: the long tier, with the checks against the previous release, the storage tests on
// the compiled addon, the tests of processes on the standalone executables, then a round of all seeded tests with seeds that CI
// does not try. Those are high ones, and the low ones that a test names with `lowMax`.
// It needs the programs that `.ci/run` installs, and micromamba.
// Further rounds with new seeds start until N minutes have passed.
// ETCD_TS_SEED sets the first seed, and ETCD_TS_SCALE multiplies the length.
import { execFileSync, spawnSync } from 'node:child_process'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { findTestFiles } from './testing/test-files.mjs'

const seeded = findTestFiles().filter(({ isSeeded }) => isSeeded)
const ofRealMembers = seeded.filter(({ kind }) => kind === 'clusters' || kind === 'single members')

/** The runs of a round. Each multiplies CI's seeds and operations by its `scale`. */
const ROUND = [
  { scale: 4, args: ['--seeded', 'packages/', 'tests/src/simulation/'] },
  { scale: 1, args: ['--seeded', ...new Set(ofRealMembers.map(({ source }) => `${dirname(source)}/`))] },
]

/** More than any test takes in CI. */
const SEEDS_PER_ROUND = 10_000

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

function runTests({ scale, args }, variables = {}) {
  const ETCD_TS_SCALE = String(scale * Number(process.env.ETCD_TS_SCALE || 1))
  run({ CI: 'true', ETCD_TS_SCALE, ...variables }, ['test', '--silent', '--', ...args])
}

const previousEtcd = execFileSync(process.execPath, ['scripts/src/previous-release.ts'], {
  cwd: root,
  encoding: 'utf8',
  stdio: ['ignore', 'pipe', 'inherit'],
})
const previous = { ETCD_TS_PREVIOUS: previousEtcd.trim() }
runTests({ scale: 1, args: ['--long-cases', '--unseeded'] }, previous)
run({ CI: 'true', ETCD_TS_SCALE: '1' }, ['run', '--silent', 'test:compiled-addon'])
run({ CI: 'true' }, ['run', '--silent', 'test:standalone'])
if (options.kubernetes)
  for (const name of ['kubernetes', 'chart']) run({}, ['run', '--silent', `test:${name}`])
const firstSeed = Number(process.env.ETCD_TS_SEED || SEEDS_PER_ROUND + 1)
for (let i = 0; i < ROUND.length || performance.now() < endMs; i++) {
  const round = Math.floor(i / ROUND.length)
  runTests(ROUND[i % ROUND.length], {
    ...previous,
    ETCD_TS_SEED: String(firstSeed + round * SEEDS_PER_ROUND),
  })
}
for (const command of failedCommands) console.log(`Failed; to repeat it: ${command}`)
console.log(`${runs - failedCommands.length} of ${runs} runs passed`)
process.exitCode = failedCommands.length === 0 ? 0 : 1
