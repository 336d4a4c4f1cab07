/** The results as Markdown. */
import type { ClientResult } from './observations.ts'
import type { RowResult } from './row.ts'
import type { TrialResult } from './saturation.ts'
import { type Tally, totalOf } from './tally.ts'

const GAP_TARGET_MS = 3000
/** Election timeouts are random, so a gap varies by this much between runs. */
const GAP_NOISE_MS = 1000

type Cells = readonly (string | number)[]

/** By label. `setting` names the date, the machine and the versions. */
export type Results<Result> = Record<string, Result & { readonly setting: string }>

export interface Table<Result> {
  readonly headings: readonly string[]
  readonly cellsOf: (result: Result) => Cells
  /** What the manual shows of all results: the headings, and then the rows. */
  readonly excerptOf: (results: Readonly<Record<string, Result>>) => readonly [Cells, ...Cells[]]
  /** Printed after the rows that a run has measured. */
  readonly summaryOf?: (results: Readonly<Record<string, Result>>) => string
}

const secondsText = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

function gapText(ms: number): string {
  const text = secondsText(ms)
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

function worseFigures(theirs: ClientResult, ours: ClientResult): string[] {
  const gap = (name: string, theirMs: number, ourMs: number): string[] =>
    ourMs > theirMs + GAP_NOISE_MS ? [`${name} ${secondsText(theirMs)} / ${secondsText(ourMs)}`] : []
  const count = (name: string, their: number, our: number): string[] =>
    our > their ? [`${name} ${their} / ${our}`] : []
  return [
    ...gap('write gap', theirs.writeGapMs, ours.writeGapMs),
    ...gap('watch gap', theirs.watchGapMs, ours.watchGapMs),
    ...count('failed requests', totalOf(theirs.failures), totalOf(ours.failures)),
    ...count('lost leases', theirs.lostLeases, ours.lostLeases),
  ]
}

function wrongDiagnoses(row: RowResult): string[] {
  // The wrong ones are bold.
  return [readinessText(row), `\`doctor\` ${doctorText(row)}`].filter((text) => text.includes('**'))
}

function worseRows(results: Readonly<Record<string, RowResult>>): Cells[] {
  return Object.entries(results).flatMap(([label, ours]) => {
    const fault = label.replace(/, etcd-ts$/, '')
    const theirs = results[`${fault}, etcd`]
    if (theirs === undefined) return []
    const cells = [
      worseFigures(theirs.go, ours.go),
      worseFigures(theirs.ours, ours.ours),
      wrongDiagnoses(ours).filter((text) => !wrongDiagnoses(theirs).includes(text)),
    ]
    return cells.flat().length === 0 ? [] : [[fault, ...cells.map((texts) => texts.join('; '))]]
  })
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
  excerptOf: (results) => [
    ['fault, member', 'Go: etcd / etcd-ts', 'TS: etcd / etcd-ts', 'diagnosis'],
    ...worseRows(results),
  ],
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
  excerptOf(results) {
    const sum = (countOf: (trial: TrialResult) => number): number =>
      Object.values(results).reduce((total, trial) => total + countOf(trial), 0)
    const tallies = ['stalls', 'endedWatches', 'failedRequests', 'failedProbes'] as const
    return [
      [
        'minutes',
        'elections',
        'logged stalls',
        'ended watch streams',
        'failed requests',
        'failed readiness probes',
      ],
      [
        sum(({ minutes }) => minutes),
        sum(({ elections }) => elections),
        ...tallies.map((name) => sum((trial) => totalOf(trial[name]))),
      ],
    ]
  },
}

export function lineOf(cells: Cells): string {
  return `| ${cells.map((cell) => cell.toLocaleString('en')).join(' | ')} |`
}

export function markdownOf<Result>({ excerptOf }: Table<Result>, results: Results<Result>): string {
  const [headings, ...rows] = excerptOf(results)
  return [
    lineOf(headings),
    lineOf(headings.map(() => '---')),
    ...rows.map(lineOf),
    '',
    ...new Set(Object.values(results).map(({ setting }) => `Measured on ${setting}.`)),
  ].join('\n')
}
