// The published results. They may come from several invocations, each of which replaces only the runs that it made.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../scripts/setup.mjs'
import { replaceTable } from '../replace-table.mjs'
import { tablesOf } from './table.mjs'

const RESULTS = join(root, 'benchmarks', 'results', 'scale.json')

export function publish(result) {
  const previous = existsSync(RESULTS) ? JSON.parse(readFileSync(RESULTS, 'utf8')) : []
  const isOther = (other) => ['name', 'size', 'product'].some((field) => other[field] !== result[field])
  const results = [...previous.filter(isOther), result]
  writeFileSync(RESULTS, `${JSON.stringify(results, null, 2)}\n`)
  replaceTable(join(root, 'docs', 'operations', 'sizing.md'), tablesOf(results))
}
