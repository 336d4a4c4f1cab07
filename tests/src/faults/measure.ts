/** `npm run bench -- --faults`. benchmarks/README.md describes it. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findProgram, repositoryRoot } from '@etcd-ts/testkit'
import { conditions } from './conditions.ts'
import { faults } from './faults.ts'
import { mildFaults } from './mild/faults.ts'
import type { MildResult } from './mild/row.ts'
import { type Comparison, mildTable } from './mild/table.ts'
import type { Command } from './sandbox.ts'
import { type Run, runSideBySide } from './side-by-side.ts'
import { type Results, type Table, faultTable, lineOf, markdownOf, trialTable } from './tables.ts'

const TOOLS = ['unshare', 'nsenter', 'ip', 'ss', 'nft', 'strace', 'fsfreeze', 'fallocate', 'mkfs.ext4']
const OUT = join(repositoryRoot, 'benchmarks', 'out')
const ROLES = ['leader', 'follower'] as const

interface Server {
  readonly name: string
  readonly command: Command
}

interface Options {
  /** Selects the rows whose label contains it, or one of its parts between `|`. */
  readonly only: string
  readonly setting: string
  /** Writes a table into the manual. Without it, the results stay in benchmarks/out. */
  readonly publish: ((markdown: string, name: string) => void) | undefined
}

interface FaultOptions extends Options {
  readonly mild: boolean
  readonly severe: boolean
  /** Of each mild fault with each server. */
  readonly runs: number
  /** How many clusters of each server have a mild fault at the same time. */
  readonly pairs: number
}

interface Row {
  readonly label: string
  readonly runs: readonly Run[]
}

interface Benchmark<Result, RunResult = Result> {
  readonly name: string
  readonly table: Table<Result>
  readonly rows: readonly Row[]
  /** How many consecutive runs go side by side. */
  readonly clustersMax: number
  readonly combine: (results: readonly RunResult[]) => Result
}

function select(rows: readonly Row[], only: string): Row[] {
  return rows.filter(({ label }) => only.split('|').some((text) => label.includes(text)))
}

function checkCanRun(rows: readonly Row[], only: string): void {
  if (select(rows, only).length === 0)
    throw new Error(`--only matches none of:\n${rows.map(({ label }) => label).join('\n')}`)
  if (process.platform !== 'linux' || process.getuid!() !== 0) throw new Error('--faults needs root on Linux')
  const missing = TOOLS.filter((tool) => findProgram(tool) === undefined)
  if (missing.length > 0) throw new Error(`--faults needs ${missing.join(', ')}`)
}

function checkNoneFailed(rows: readonly Row[]): void {
  if (rows.length > 0)
    throw new Error(
      `Some runs failed. Repeat their rows with --only '${rows.map(({ label }) => label).join('|')}'`,
    )
}

/** Each row replaces the earlier one of its label as soon as its runs have finished. @returns the rows that failed */
async function measure<Result, RunResult>(
  { name, table, rows, clustersMax, combine }: Benchmark<Result, RunResult>,
  { only, setting, publish }: Options,
): Promise<Row[]> {
  const selected = select(rows, only)
  if (selected.length === 0) return []
  const labels = rows.map(({ label }) => label)
  const finished = new Map<string, RunResult>()
  const measured: Record<string, Result> = {}
  const file = join(publish ? join(repositoryRoot, 'benchmarks', 'results') : OUT, `${name}.json`)
  const logs = join(OUT, `${name}-logs`)

  function save(label: string, result: Result): void {
    const all = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Results<Result>) : {}
    all[label] = { ...result, setting }
    const sorted = Object.fromEntries(labels.filter((each) => each in all).map((each) => [each, all[each]!]))
    writeFileSync(file, `${JSON.stringify(sorted, null, 2)}\n`)
    publish?.(markdownOf(table, sorted), name)
    console.log(lineOf([label, ...table.cellsOf(result)]))
  }

  function onResult(runLabel: string, result: RunResult): void {
    finished.set(runLabel, result)
    for (const { label, runs } of selected) {
      if (label in measured || !runs.every((run) => finished.has(run.label))) continue
      measured[label] = combine(runs.map((run) => finished.get(run.label)!))
      save(label, measured[label])
    }
  }

  console.log(`Results: ${file}\nLogs: ${logs}\n\n${lineOf(table.headings)}`)
  const waiting = selected.flatMap(({ runs }) => runs)
  while (waiting.length > 0) {
    const failed = await runSideBySide(waiting.splice(0, clustersMax), logs, onResult)
    for (const label of failed) console.error(`This run failed: ${label}`)
  }
  if (table.summaryOf && Object.keys(measured).length > 0) console.log(`\n${table.summaryOf(measured)}\n`)
  return selected.filter(({ label }) => !(label in measured))
}

function withOneRunPerRow<Result>(
  name: string,
  table: Table<Result>,
  runs: readonly Run[],
): Benchmark<Result> {
  const rows = runs.map((run) => ({ label: run.label, runs: [run] }))
  return { name, table, rows, clustersMax: 4, combine: ([result]) => result! }
}

function mildBenchmark(
  servers: readonly Server[],
  goClient: string,
  { runs, pairs }: FaultOptions,
): Benchmark<Comparison, MildResult> {
  const rows = mildFaults.flatMap(({ name: fault }) =>
    ROLES.map((role) => ({
      label: `${fault}, ${role}`,
      runs: Array.from({ length: runs }, (_, i) =>
        servers.map(({ name, command }) => ({
          label: `${fault}, ${role}, ${name}, ${i + 1}`,
          plan: { isMild: true, fault, role, command, goClient },
        })),
      ).flat(),
    })),
  )
  return {
    name: 'mild-faults',
    table: mildTable,
    rows,
    // The servers alternate, so both have the same conditions.
    clustersMax: 2 * pairs,
    combine: (results) => ({
      etcd: results.filter((_, i) => i % 2 === 0),
      'etcd-ts': results.filter((_, i) => i % 2 === 1),
    }),
  }
}

/** @param servers etcd, then etcd-ts */
export async function measureFaults(
  servers: readonly Server[],
  goClient: string,
  options: FaultOptions,
): Promise<void> {
  const severeRuns = faults.flatMap(({ name: fault }) =>
    ROLES.flatMap((role) =>
      servers.map(({ name, command }) => ({
        label: `${fault}, ${role}, ${name}`,
        plan: { fault, role, command, goClient },
      })),
    ),
  )
  const severe = withOneRunPerRow('faults', faultTable, severeRuns)
  const mild = mildBenchmark(servers, goClient, options)
  checkCanRun([...(options.severe ? severe.rows : []), ...(options.mild ? mild.rows : [])], options.only)
  checkNoneFailed([
    ...(options.severe ? await measure(severe, options) : []),
    ...(options.mild ? await measure(mild, options) : []),
  ])
}

export async function measureSaturation(
  { command }: Server,
  minutes: number,
  options: Options,
): Promise<void> {
  const runs = Object.keys(conditions).map((condition) => ({
    label: condition,
    plan: { condition, minutes, command },
  }))
  const saturation = withOneRunPerRow('saturation', trialTable, runs)
  checkCanRun(saturation.rows, options.only)
  checkNoneFailed(await measure(saturation, options))
}
