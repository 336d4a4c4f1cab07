// Sends visits to a target, many at a time.
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import type { Header } from './odd-values.ts'
import { type Address, type Visit, pay } from './visit.ts'

const VISITS_PER_REPAIR = 50

export interface TrafficOptions {
  readonly address: Address
  /** The number of concurrent connections. */
  readonly width: number
  /** Returns the credentials for the next visit. Its own headers take precedence. */
  readonly credentials?: () => readonly Header[]
  /** Called while other visits are in progress. */
  readonly repair?: () => Promise<void>
}

/** @throws AssertionError if a response has the text of a JavaScript error */
export async function sendVisits(visits: readonly Visit[], options: TrafficOptions): Promise<void> {
  const { address, width, credentials = () => [], repair } = options
  const findings: string[] = []
  const queue = visits.entries()
  let repairing: Promise<void> | undefined
  const work = async (): Promise<void> => {
    for (const [i, visit] of queue) {
      if (i % VISITS_PER_REPAIR === 0) await (repairing ??= repair?.().finally(() => (repairing = undefined)))
      const added = credentials().filter(([name]) => !visit.headers.some(([own]) => own === name))
      const text = await pay({ ...visit, headers: [...visit.headers, ...added] }, address)
      if (text !== undefined)
        findings.push(inspect({ text, ...visit }, { maxStringLength: 200, maxArrayLength: 3 }))
    }
  }
  await Promise.all(Array.from({ length: width }, work))
  assert.ok(findings.length === 0, `JavaScript errors in responses:\n${findings.slice(0, 5).join('\n')}`)
}
