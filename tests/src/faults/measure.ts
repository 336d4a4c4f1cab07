/** `npm run bench -- --faults`. docs/reference/faults.md describes it. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findProgram, repositoryRoot } from '@etcd-ts/testkit'
import { conditions } from './conditions.ts'
import { faults } from './faults.ts'
import type { Command } from './sandbox.ts'
import { type Run, runSideBySide } from './side-by-side.ts'
import { type Results, type Table, faultTable, lineOf, markdownOf, trialTable } from './tables.ts'

const TOOLS = ['unshare', 'nsenter', 'ip', 'ss', 'nft', 'strace', 'fsfreeze', 'fallocate', 'mkfs.ext4']
const OUT = join(repositoryRoot, 'benchmarks', 'out')

interface Server {
  readonly name: string
  readonly command: Command
}

interface Options {
  /** Selects the runs whose label contains it. */
  readonly only: string
  readonly setting: string
  /** Writes a table into the manual. Without it, the results stay in benchmarks/out. */
  readonly publish: ((markdown: string, name: string) => void) | undefined
}

/** Each result replaces the earlier one of its label as soon as it arrives. @param groups the runs of each go side by side */
async function measure<Result>(
  name: string,
  table: Table<Result>,
  groups: readonly (readonly Run[])[],
  { only, setting, publish }: Options,
): Promise<void> {
  const labels = groups.flat().map(({ label }) => label)
  if (!labels.some((label) => label.includes(only)))
    throw new Error(`--only matches none of:\n${labels.join('\n')}`)
  if (process.platform !== 'linux' || process.getuid!() !== 0) throw new Error('--faults needs root on Linux')
  const missing = TOOLS.filter((tool) => findProgram(tool) === undefined)
  if (missing.length > 0) throw new Error(`--faults needs ${missing.join(', ')}`)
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

  console.log(`Results: ${file}\nLogs: ${logs}\n\n${lineOf(table.headings)}`)
  const failed = []
  for (const group of groups) {
    const selected = group.filter(({ label }) => label.includes(only))
    failed.push(...(await runSideBySide(selected, logs, save)))
  }
  if (failed.length > 0) throw new Error(`These runs failed; repeat them with --only:\n${failed.join('\n')}`)
}

export function measureFaults(servers: readonly Server[], goClient: string, options: Options): Promise<void> {
  const groups = faults.map(({ name: fault }) =>
    (['leader', 'follower'] as const).flatMap((role) =>
      servers.map(({ name, command }) => ({
        label: `${fault}, ${role}, ${name}`,
        plan: { fault, role, command, goClient },
      })),
    ),
  )
  return measure('faults', faultTable, groups, options)
}

export function measureSaturation({ command }: Server, minutes: number, options: Options): Promise<void> {
  const runs = Object.keys(conditions).map((condition) => ({
    label: condition,
    plan: { condition, minutes, command },
  }))
  return measure('saturation', trialTable, [runs], options)
}
