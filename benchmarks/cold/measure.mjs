// @ts-check
// `npm run bench -- --cold`: three members whose database is not in memory, on slow volumes, one server at a time.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { ownCgroup } from '../cgroups.mjs'
import { count, setupOf, table } from '../table.mjs'
import { KEYS_MIN, cases } from './cases.mjs'
import { dataSetOf } from './data-set.mjs'
import { versionOf } from './page-cache.mjs'
import { VOLUME } from './trial.mjs'
import { compileVolume } from './volume.mjs'

/** @typedef {import('./data-set.mjs').Program} Program */
/** @typedef {import('./trial.mjs').Figures} Figures */
/** @typedef {{ only: string } & Partial<Record<'keys' | 'read-latency' | 'time-limit' | 'columns' | 'keep' | 'port' | 'cgroup', string>>} Options */

/** What a case may take beyond its time limit, to start its cluster and to prepare. */
const PREPARATION_SECONDS_MAX = 120

/**
 * Prints the figures of each case when they are measured, and a table at the end.
 *
 * @param {Program[]} all
 * @param {{ date: string, machine: string, etcd: string | undefined }} report
 * @param {Options} options
 * @returns whether no case has failed
 * @throws Error if an option is invalid, or a data set cannot be built
 */
export async function measureCold(all, report, options) {
  const { programs, selected, keys, port, ...shared } = parse(all, options)
  compileVolume()
  const parent = options.keep === undefined ? temporaryDirectory() : resolve(options.keep)
  const settings = []
  for (const { name, command } of programs) {
    const program = { name, command }
    settings.push({ ...shared, program, dataSet: await dataSetOf(program, { parent, keys, port }) })
  }
  const files = settings.map(
    ({ program, dataSet }) => `${count(dataSet.fileBytes / 2 ** 20)} MiB in ${program.name}`,
  )
  process.stdout.write(
    `Measured on ${setupOf(report)}; cgroup ${versionOf(shared.cgroup)}.\n` +
      `Each volume has ${count(VOLUME.iops)} IOPS and ${VOLUME.bytesPerSecond / 1e6} MB/s, and adds ${shared.readLatencyMs} ms to a read.\n` +
      `The file of ${count(keys)} keys has ${files.join(', ')}.\n\n`,
  )
  const rows = []
  let isComplete = true
  for (const { name } of selected) {
    /** @type {Figures[]} */
    const columns = []
    for (const setting of settings) {
      const figures = await runCase(name, setting)
      const cells = Object.entries(figures).map(([title, value]) => `${title} = ${value}`)
      process.stderr.write(`${name}, ${setting.program.name}: ${cells.join('; ')}\n`)
      isComplete &&= !figures.time?.startsWith('failed')
      columns.push(figures)
    }
    for (const title of new Set(columns.flatMap((figures) => Object.keys(figures))))
      rows.push([title === 'time' ? `**${name}**` : title, ...columns.map((figures) => figures[title] ?? '')])
  }
  process.stdout.write(`${table(['', ...programs.map(({ name }) => name)], rows)}\n`)
  return isComplete
}

/** @param {Program[]} all @param {Options} options */
function parse(all, options) {
  const names = all.map(({ name }) => name)
  const columns = options.columns?.split(',') ?? names
  if (!columns.every((name) => names.includes(name))) throw new Error(`--columns: some of ${names.join()}`)
  const selected = cases.filter(({ name }) => options.only.split('|').some((text) => name.includes(text)))
  if (selected.length === 0)
    throw new Error(`--only matches none of:\n${cases.map(({ name }) => name).join('\n')}`)
  /** @type {(name: keyof Options, byDefault: number, min: number, max: number) => number} */
  const numberOf = (name, byDefault, min, max) => {
    const value = Number(options[name] ?? byDefault)
    if (!(value >= min && value <= max)) throw new Error(`--${name}: a number from ${min} to ${max}`)
    return value
  }
  return {
    programs: all.filter(({ name }) => columns.includes(name)),
    selected,
    // More would exceed the default quota.
    keys: numberOf('keys', 35_000, KEYS_MIN, 150_000),
    port: Math.floor(numberOf('port', 23_790, 1024, 65_530)),
    readLatencyMs: numberOf('read-latency', 0, 0, 1000),
    limitSeconds: numberOf('time-limit', 45, 1, 3600),
    cgroup: options.cgroup ?? ownCgroup('memory'),
  }
}

function temporaryDirectory() {
  const directory = mkdtempSync(join(tmpdir(), 'bench-cold-'))
  process.once('exit', () => rmSync(directory, { recursive: true }))
  return directory
}

/**
 * Each case has its own process, so that no failure and no leftover work affects the next.
 *
 * @param {string} name
 * @param {import('./trial.mjs').Setting} setting
 */
async function runCase(name, setting) {
  const child = fork(new URL('run.mjs', import.meta.url), [JSON.stringify({ name, setting })], {
    // A Ctrl-C reaches it as the exit of this process, and so cannot interrupt the commands that mount and unmount.
    detached: true,
    timeout: (setting.limitSeconds + PREPARATION_SECONDS_MAX) * 1000,
  })
  /** @type {Figures | undefined} */
  let figures
  child.once('message', (message) => (figures = /** @type {Figures} */ (message)))
  await once(child, 'close')
  return (
    figures ?? { time: child.killed ? 'failed: the preparation did not end' : 'failed: see the error above' }
  )
}
