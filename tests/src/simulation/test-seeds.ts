import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasChosenSeed, trace, underSeed } from '@etcd-ts/testkit'
import type { ClusterSimulation, SimulationOptions } from './cluster-simulation-run.ts'

type Options = Pick<SimulationOptions, 'trace' | 'moreFeatures'>
type Constructor = new (seed: number, options: Options) => ClusterSimulation

/** A long run prints each failure at once, and goes on. */
const keepsGoing = process.env['ETCD_TS_KEEP_GOING'] === '1'

function survivor(Simulation: Constructor, seed: number, options: Options): Promise<ClusterSimulation> {
  return underSeed(seed, async () => {
    const simulation = new Simulation(seed, { trace, ...options })
    await simulation.survive().catch((cause: unknown) => {
      throw new Error(`with ${[...simulation.features].join(', ')}`, { cause })
    })
    return simulation
  })
}

/** The messages of an error and of its causes. */
function messagesOf(error: unknown): string[] {
  return error instanceof Error ? [error.message, ...messagesOf(error.cause)] : []
}

/** @param expected the counts that the seeds together must raise, unless they were chosen by hand */
export function testSeeds(
  what: string,
  tried: readonly number[],
  Simulation: Constructor,
  options: Options = {},
  expected: readonly string[] = [],
): void {
  void test(`${tried.length} ${what} in trouble give the responses of the model, for each seed`, async (context) => {
    const total = new Map<string, number>()
    const failed: number[] = []
    for (const seed of tried) {
      try {
        const { counts } = await survivor(Simulation, seed, options)
        for (const [name, times] of counts) total.set(name, (total.get(name) ?? 0) + times)
      } catch (error) {
        if (!keepsGoing) throw error
        failed.push(seed)
        process.stdout.write(`${messagesOf(error).join('\n  ')}\n`)
      }
    }
    context.diagnostic(JSON.stringify(Object.fromEntries([...total].sort(([a], [b]) => a.localeCompare(b)))))
    assert.ok(failed.length === 0, `${failed.length} of ${tried.length} seeds fail: ${failed.join(',')}`)
    for (const name of hasChosenSeed ? [] : expected) assert.ok(total.get(name), `there were no ${name}`)
  })

  void test('the same seed gives the same history', async () => {
    const [first, second] = [
      await survivor(Simulation, tried[0]!, options),
      await survivor(Simulation, tried[0]!, options),
    ]
    assert.deepEqual(second.cluster.journal, first.cluster.journal)
  })
}
