// Compares this checkout's Raft core with that of the previous release.
// Usage: node tests/dist/releases/lock-step/main.js FIRST_SEED COUNT [ROOT]
// ROOT is another build of the previous release, which takes the place of the current core to test the comparison.
import { Coverage } from './coverage.ts'
import { currentCore } from './current-core.ts'
import { BOTH_THROW, type Cores, Stop } from './pair.ts'
import { loadPreviousCore } from './previous-core.ts'
import { runSeed } from './run-seed.ts'

const [first, count] = process.argv.slice(2, 4).map(Number)
const root = process.argv[4]
if (!Number.isInteger(first) || !Number.isInteger(count))
  throw new Error('usage: main.js FIRST_SEED COUNT [ROOT]')

const builder = new URL('../../../../scripts/previous/build.mjs', import.meta.url)
const { buildPrevious } = (await import(builder.href)) as { buildPrevious: () => string }
const cores: Cores = [
  await loadPreviousCore(buildPrevious()),
  root ? await loadPreviousCore(root) : currentCore,
]
const coverage = new Coverage()
const groups = new Map<string, { seed: number; stop: Stop }[]>()
for (let seed = first!; seed < first! + count!; seed++) {
  try {
    runSeed(seed, cores, coverage)
  } catch (stop) {
    if (!(stop instanceof Stop)) throw new Error(`seed ${seed} breaks the driver`, { cause: stop })
    groups.set(stop.kind, [...(groups.get(stop.kind) ?? []), { seed, stop }])
  }
}

const kinds = [...groups].sort(([, a], [, b]) => b.length - a.length)
let differing = 0
for (const [kind, stops] of kinds) {
  const { seed, stop } = stops.sort((a, b) => a.stop.step - b.stop.step)[0]!
  console.log(`=== seed ${seed}, step ${stop.step}: ${stop.message}\n`)
  if (!kind.startsWith(BOTH_THROW)) differing += stops.length
}
console.log(`Reached: ${[...coverage.counts].map(([name, times]) => `${name} ${times}`).join(', ')}\n`)
if (coverage.unreached.length > 0) console.log(`Not reached: ${coverage.unreached.join(', ')}\n`)
for (const [kind, stops] of kinds)
  console.log(
    `${stops.length} seeds: ${kind} (${stops
      .slice(0, 5)
      .map(({ seed }) => seed)
      .join(', ')})`,
  )
console.log(`${count! - differing} of ${count} seeds agree`)
if (differing > 0) process.exitCode = 1
