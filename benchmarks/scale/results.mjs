// The published results. They may come from several invocations, each of which replaces only the runs that it made.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../scripts/setup.mjs'
import { replaceTable } from '../replace-table.mjs'
import { tablesOf } from './table.mjs'

const RESULTS = join(root, 'benchmarks', 'results', 'scale.json')

/** @param isPartial keeps the later steps of the previous result, with their date and machine */
export function publish(result, { isPartial }) {
  const previous = existsSync(RESULTS) ? JSON.parse(readFileSync(RESULTS, 'utf8')) : []
  const isOther = (other) => ['name', 'size', 'product'].some((field) => other[field] !== result[field])
  const { date, machine, steps = [] } = (isPartial && previous.find((other) => !isOther(other))) || {}
  const kept = steps.slice(result.steps.length).map((step) => ({ date, machine, ...step }))
  const results = [...previous.filter(isOther), { ...result, steps: [...result.steps, ...kept] }]
  writeFileSync(RESULTS, `${JSON.stringify(results, null, 2)}\n`)
  const shown = results.filter(({ size }) => size !== 'tenth')
  replaceTable(join(root, 'docs', 'reference', 'measurements.md'), tablesOf(shown), 'scale')
}
