/** The results as Markdown. */
import type { ClientResult } from './observations.ts'
import type { RowResult } from './row.ts'
import type { TrialResult } from './saturation.ts'
import { type Tally, totalOf } from './tally.ts'

const GAP_TARGET_MS = 3000

/** By label. `setting` names the date, the machine and the versions. */
export type Results<Result> = Record<string, Result & { readonly setting: string }>

export interface Table<Result> {
  readonly headings: readonly string[]
  readonly cellsOf: (result: Result) => readonly (string | number)[]
  /** Printed after the rows that a run has measured. */
  readonly summaryOf?: (results: Readonly<Record<string, Result>>) => string
}

function gapText(ms: number): string {
  const text = `${(ms / 1000).toFixed(1)} s`
  return ms > GAP_TARGET_MS ? `**${text}**` : text
}

function clientCells({ writeGapMs, watchGapMs, failures, lostLeases }: ClientResult): (string | number)[] {
  return [
    gapText(writeGapMs),
    gapText(watchGapMs),
    totalOf(failures),
    lostLeases > 0 ? `**${lostLeases}**` : 0,
  ]
}

function readinessText({ checks }: RowResult): string {
  if (checks.some(({ serves, unreadiness }) => !serves && unreadiness === undefined))
    return '**wrongly ready**'
  return checks.some(({ serves, unreadiness }) => serves && unreadiness !== undefined)
    ? '**wrongly unready**'
    : 'right'
}

function doctorText({ doctor, checks }: RowResult): string {
  if (doctor.namesVictim) return 'names it'
  if (doctor.findings.length > 0) return 'other finding'
  return checks.every(({ serves }) => serves) ? 'all serve' : '**misses it**'
}

export const faultTable: Table<RowResult> = {
  headings: [
    'fault, member, server',
    ...['Go', 'TS'].flatMap((client) =>
      ['write gap', 'watch gap', 'failed', 'lost leases'].map((each) => `${client}: ${each}`),
    ),
    'readiness',
    '`doctor`',
  ],
  cellsOf: (row) => [...clientCells(row.go), ...clientCells(row.ours), readinessText(row), doctorText(row)],
}

function causesText(counts: Tally): string {
  return (
    Object.entries(counts)
      .map(([cause, count]) => `${count} × \`${cause}\``)
      .join(', ') || '0'
  )
}

export const trialTable: Table<TrialResult> = {
  headings: [
    'condition',
    'minutes',
    'puts per second',
    'keys in the largest delete',
    'rounds of maintenance',
    'failed requests',
    'elections',
    'ended watch streams',
    'failed readiness probes',
    'logged stalls',
  ],
  cellsOf: (trial) => [
    trial.minutes,
    Math.round(trial.puts / trial.minutes / 60),
    trial.largestDelete,
    trial.defragmentations,
    totalOf(trial.failedRequests),
    trial.elections,
    ...[trial.endedWatches, trial.failedProbes, trial.stalls].map(causesText),
  ],
}

export function lineOf(cells: readonly (string | number)[]): string {
  return `| ${cells.map((cell) => cell.toLocaleString('en')).join(' | ')} |`
}

export function markdownOf<Result>({ headings, cellsOf }: Table<Result>, results: Results<Result>): string {
  return [
    lineOf(headings),
    lineOf(headings.map(() => '---')),
    ...Object.entries(results).map(([label, result]) => lineOf([label, ...cellsOf(result)])),
    '',
    ...new Set(Object.values(results).map(({ setting }) => `Measured on ${setting}.`)),
  ].join('\n')
}
