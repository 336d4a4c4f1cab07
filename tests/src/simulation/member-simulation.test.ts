// A whole member in one process, with simulated time and disk. It crashes again and again, at any call to the
// outside, or its disk fails; nothing acknowledged is lost.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  SeededRandom,
  type SimEnd,
  type SimFaults,
  type SimIoCall,
  count,
  firstSeed,
  hasChosenSeed,
  seeds,
  underSeed,
} from '@etcd-ts/testkit'
import { Simulation, type SimulationOptions } from './member-simulation-run.ts'

const tried = seeds({ ci: 7, local: 3, lowMax: 14 })
const pointCount = count({ ci: 7, local: 3 })
/** The call to the outside at which the member crashes; 0: try many. */
const chosenCall = Number(process.env['ETCD_TS_CRASH_CALL'] ?? 0)

void test(`${tried.length} members that crash three times lose no acknowledged write, for each seed`, async () => {
  for (const seed of tried) {
    await underSeed(seed, () => new Simulation(seed).surviveCrashes())
  }
})

void test('the same seed gives the same calls to the outside and the same answers', async () => {
  for (const seed of tried.slice(0, 3)) {
    await underSeed(seed, async () => {
      const [first, second] = [new Simulation(seed), new Simulation(seed)]
      await first.surviveCrashes()
      await second.surviveCrashes()
      assert.deepEqual(second.host.journal, first.host.journal)
    })
  }
})

/** Small segments and few files, and enough time to purge them. */
const busyDisk: SimulationOptions = {
  flags: [
    '--snapshot-count=15',
    '--snapshot-catchup-entries=5',
    '--max-snapshots=1',
    '--max-wals=1',
    '--backend-batch-interval=20ms',
    '--compaction-batch-limit=10',
  ],
  walSegmentBytes: 3000,
  callers: 4,
  paceMs: 1500,
}

void test(`a member recovers from a crash, of itself or the machine, at any call to the outside (seed ${firstSeed})`, async () => {
  const calls = 200
  const undisturbed = new Simulation(firstSeed, busyDisk)
  await undisturbed.live({ calls })
  const total = undisturbed.calls
  undisturbed.host.end('kill')
  assert.ok(total > 300, `${total} calls to the outside`)
  const random = new SeededRandom(firstSeed)
  const every = Array.from({ length: total }, (_, i) => i + 1)
  const points =
    chosenCall > 0
      ? [chosenCall]
      : pointCount >= total
        ? every
        : Array.from({ length: pointCount }, () => random.between(1, total))
  for (const dieAtCall of points) {
    const tryIt = async (): Promise<void> => {
      for (const how of ['kill', 'powerLoss'] satisfies SimEnd[]) {
        const simulation = new Simulation(firstSeed, busyDisk)
        await simulation.live({ calls, dieAtCall })
        simulation.host.end(how)
        // The next process may crash during recovery, or live until files are purged.
        const diesAgain = dieAtCall % 2 === 0
        await simulation.live({
          calls: 0,
          restMs: 65_000,
          ...(diesAgain ? { dieAtCall: (dieAtCall % 30) + 1 } : {}),
        })
        simulation.host.end(how)
        await simulation.live({ calls: 20 })
        simulation.host.end('powerLoss')
        await simulation.live({ calls: 0 })
        simulation.mustNotHaveGivenUp()
      }
    }
    await underSeed(firstSeed, tryIt, { ETCD_TS_CRASH_CALL: dieAtCall })
  }
})

const isOf = (call: SimIoCall, operation: string, path: RegExp): boolean =>
  call.device === 'disk' && call.operation === operation && path.test(call.path)

for (const { name, matches, fault } of [
  {
    name: 'fdatasync of the log',
    matches: (call) => isOf(call, 'datasync', /\.wal$/),
    fault: { code: 'EIO' },
  },
  {
    name: 'write to the log',
    matches: (call) => isOf(call, 'write', /\.wal$/),
    fault: { code: 'EIO', doneBytes: 100 },
  },
  {
    name: 'fdatasync of the log on a full disk',
    matches: (call) => isOf(call, 'datasync', /\.wal$/),
    fault: { code: 'ENOSPC' },
  },
  {
    name: 'rename of a segment',
    matches: (call) => isOf(call, 'rename', /\d\.tmp$/),
    fault: { code: 'EIO' },
  },
  {
    name: 'sync of a folder',
    matches: (call) => isOf(call, 'syncDirectory', /wal$|snap$/),
    fault: { code: 'EIO' },
  },
  {
    name: 'write of a snapshot',
    matches: (call) => isOf(call, 'write', /\.snap$/),
    fault: { code: 'EIO', doneBytes: 100 },
  },
  {
    name: 'fdatasync of a snapshot',
    matches: (call) => isOf(call, 'datasync', /\.snap$/),
    fault: { code: 'EIO' },
  },
  {
    name: 'removal of an old file',
    matches: (call) => isOf(call, 'unlink', /\.(snap|wal)$/),
    fault: { code: 'EIO' },
  },
  { name: 'commit of the backend', matches: (call) => call.operation === 'commit', fault: { code: 'EIO' } },
] satisfies { name: string; matches: (call: SimIoCall) => boolean; fault: ReturnType<SimFaults> }[]) {
  void test(`after a failed ${name} the member stops answering, ends and recovers, for each seed`, async () => {
    let failures = 0
    for (const seed of tried.slice(0, Math.max(4, tried.length / 10))) {
      await underSeed(seed, async () => {
        const simulation = new Simulation(seed, busyDisk)
        let passing = simulation.random.below(12)
        let hasFailed = false
        const faults: SimFaults = (call) => {
          if (hasFailed || !matches(call) || passing-- > 0) return undefined
          hasFailed = true
          return fault
        }
        const lingers = seed % 2 === 0
        await simulation.live({ calls: 200, lingers, faults })
        if (hasFailed) failures++
        assert.equal(simulation.gaveUp.length, hasFailed ? 1 : 0)
        simulation.host.end('powerLoss')
        await simulation.live({ calls: 20 })
        simulation.host.end('kill')
        await simulation.live({ calls: 0 })
        assert.equal(simulation.gaveUp.length, hasFailed ? 1 : 0)
      })
    }
    assert.ok(failures > 0 || hasChosenSeed, 'no seed had the fault')
  })
}

for (const { name, matches } of [
  { name: 'write to the log', matches: (call) => isOf(call, 'write', /\.wal$|\d\.tmp$/) },
  { name: 'creation of a segment', matches: (call) => isOf(call, 'open', /\d\.tmp$/) },
  { name: 'rename of a segment', matches: (call) => isOf(call, 'rename', /\d\.tmp$/) },
  { name: 'creation of a snapshot', matches: (call) => isOf(call, 'open', /tmp.*\.snap$/) },
  { name: 'write of a snapshot', matches: (call) => isOf(call, 'write', /\.snap$/) },
  { name: 'rename of a snapshot', matches: (call) => isOf(call, 'rename', /\.snap$/) },
  { name: 'commit of the backend', matches: (call) => call.operation === 'commit' },
] satisfies { name: string; matches: (call: SimIoCall) => boolean }[]) {
  void test(`a full disk at a ${name} is waited out, for each seed`, async () => {
    for (const seed of seeds({ ci: 1, local: 1 })) {
      await underSeed(seed, async () => {
        const simulation = new Simulation(seed, busyDisk)
        // The first call creates the data directory.
        let passing = 1
        let failing = simulation.random.between(2, 40)
        const faults: SimFaults = (call) =>
          matches(call) && passing-- <= 0 && failing-- > 0
            ? { code: failing % 2 === 0 ? 'EDQUOT' : 'ENOSPC', doneBytes: 30 }
            : undefined
        const running = await simulation.live({ calls: 120, restMs: 15_000, faults })
        simulation.mustNotHaveGivenUp()
        assert.ok(failing <= 0)
        assert.equal(running?.member.parts.diskGuard.problem, undefined)
        simulation.host.end('powerLoss')
        await simulation.live({ calls: 0 })
      })
    }
  })
}
