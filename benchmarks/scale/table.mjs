// Formats the steps of runs: as lines while they are measured, and as a Markdown table for each case.
import { cases } from './cases.mjs'

const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 })
const rounded = (value) => (value < 10 ? value.toPrecision(2) : whole.format(value))
const mebibytes = (bytes) => whole.format(bytes / 2 ** 20)

/** Heading, field and format. */
const COLUMNS = [
  ['time, s', 'seconds', rounded],
  ['CPU, s', 'cpuSeconds', rounded],
  ['p99, ms', 'p99Ms', rounded],
  ['anonymous, MiB', 'anonymousBytes', mebibytes],
  ['RSS, MiB', 'residentBytes', mebibytes],
]

function incidentsOf({ failure, elections, failedRequests }) {
  return [
    failure !== undefined && `failed: ${failure}`,
    elections > 0 && `elections: ${elections}`,
    failedRequests > 0 && `failed requests: ${failedRequests}`,
  ].filter(Boolean)
}

export function lineOf(step) {
  const figures = [...COLUMNS, ['slowest, ms', 'slowestMs', rounded]]
    .filter(([, field]) => step[field] !== undefined)
    .map(([heading, field, format]) => heading.replace(',', ` ${format(step[field])}`))
  return `${step.name}: ${[...figures, ...incidentsOf(step)].join(', ')}`
}

/** @param runs of one case and size */
function rowOf(name, size, runs, products) {
  const steps = products.map((product) =>
    runs.find((run) => run.product === product)?.steps.find((step) => step.name === name),
  )
  if (steps.every((step) => step === undefined)) return []
  const figures = COLUMNS.map(([, field, format]) => {
    const values = steps.map((step) => step?.[field])
    if (values.every((value) => value === undefined)) return ''
    return values.map((value) => (value === undefined ? '–' : format(value))).join(' / ')
  })
  const incidents = steps.flatMap((step, i) =>
    incidentsOf(step ?? {}).map((text) => `${products[i]} ${text}`),
  )
  return [[name, size, ...figures, incidents.join('; ')]]
}

function tableOf({ title, sizes }, runs, products) {
  const longestFirst = runs.toSorted((a, b) => b.steps.length - a.steps.length)
  const names = new Set(longestFirst.flatMap(({ steps }) => steps.map(({ name }) => name)))
  const runsAt = (size) => runs.filter((run) => run.size === size)
  const shown = Object.keys(sizes).filter((size) => runsAt(size).length > 0)
  const rows = [...names].flatMap((name) =>
    shown.flatMap((size) => rowOf(name, size, runsAt(size), products)),
  )
  const head = [title, 'size', ...COLUMNS.map(([heading]) => heading), 'incidents']
  const rule = ['---', '---', ...COLUMNS.map(() => '---:'), '---']
  // The title states the full size.
  const isFullOnly = shown.every((size) => size === 'full')
  return [head, rule, ...rows]
    .map((cells) => (isFullOnly ? cells.toSpliced(1, 1) : cells))
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n')
}

export function tablesOf(results) {
  const records = results.flatMap((result) => [result, ...result.steps])
  const distinct = (field) =>
    [...new Set(records.flatMap((record) => record[field] ?? []))].sort((a, b) => a.localeCompare(b))
  const products = distinct('product')
  const etcd = distinct('etcd').join(' or ').replaceAll(' Version:', '')
  const order = products.map((product) => (product === 'etcd' ? etcd : product)).join(' / ')
  const tables = cases.flatMap((each) => {
    const runs = results.filter(({ name }) => name === each.name)
    return runs.length === 0 ? [] : tableOf(each, runs, products)
  })
  return [
    `${distinct('machine').join('; ')}; ${distinct('date').join(', ')}. Figures: ${order}.`,
    ...tables,
  ].join('\n\n')
}
