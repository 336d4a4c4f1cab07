// The output of `npm test`: failures as they occur, then a summary of timings and skipped tests.
const FILES_SHOWN = 20
const PROCESSES_SHOWN = 5
const ERROR_LINES_REPEATED = 12

const print = (line) => process.stdout.write(`${line}\n`)
const seconds = (ms) => (ms / 1000).toFixed(0).padStart(6)
const sum = (values) => values.reduce((total, value) => total + value, 0)

/** Collects the results of all processes. */
export class Report {
  #passed = 0
  /** File, name and the beginning of the error of each test that failed. Logs are often cut to their end, where these are repeated. */
  #failures = []
  /** The number of skipped tests by reason. */
  #skipped = new Map()
  #processes = []
  #cpuMsBySource = new Map()

  /**
   * Prints and counts the results of one process.
   *
   * @param run `{ phase, sources, startMs, endMs, costs, results }`: `sources` are its files, the times count from
   *   the start of the runner, `costs` has pairs of a source and its CPU time, and `results` are those of `runTestProcess`,
   *   each with its `source`
   */
  add({ results, costs, ...run }) {
    const cpuMs = sum(costs.map(([, ms]) => ms))
    this.#processes.push({ ...run, cpuMs })
    for (const [source, ms] of costs)
      this.#cpuMsBySource.set(source, (this.#cpuMsBySource.get(source) ?? 0) + ms)
    print(`${seconds(run.endMs - run.startMs)} s ${seconds(cpuMs)} s CPU  ${run.sources.join(' ')}`)
    for (const { name, suites = [], source, outcome: { kind, text } = {} } of results) {
      if (kind === 'passed') this.#passed++
      if (kind === 'skipped') this.#skipped.set(text || name, (this.#skipped.get(text || name) ?? 0) + 1)
      if (kind !== 'failed') continue
      const lines = [
        `FAILED ${source}: ${[...suites, name].join(' > ')}`,
        ...text.replace(/^/gm, '    ').split('\n'),
      ]
      print(lines.join('\n'))
      this.#failures.push(lines.slice(0, 1 + ERROR_LINES_REPEATED).join('\n'))
    }
  }

  /**
   * Prints the summary, which ends with `N passed, M failed`.
   *
   * @param note an optional line about what was not run
   * @returns whether tests ran and all of them passed
   */
  finish(note) {
    this.#printTimes()
    for (const [reason, count] of this.#skipped) print(`${count} skipped: ${reason}`)
    if (note !== undefined) print(note)
    this.#failures.forEach(print)
    const skipped = sum([...this.#skipped.values()])
    print(
      `${this.#passed} passed, ${this.#failures.length} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`,
    )
    return this.#passed > 0 && this.#failures.length === 0
  }

  #printTimes() {
    // The lines of a few processes, each with one file, already show the timings.
    if (this.#processes.flatMap(({ sources }) => sources).length < PROCESSES_SHOWN) return
    print('\nThe files that took the most CPU time, in seconds:')
    const costliest = [...this.#cpuMsBySource].toSorted((a, b) => b[1] - a[1])
    for (const [source, ms] of costliest.slice(0, FILES_SHOWN)) print(`${seconds(ms)}  ${source}`)
    print('\nThe processes that took the most wall time, in seconds:')
    const wallMs = ({ startMs, endMs }) => endMs - startMs
    for (const run of this.#processes.toSorted((a, b) => wallMs(b) - wallMs(a)).slice(0, PROCESSES_SHOWN))
      print(`${seconds(wallMs(run))}  ${run.sources.join(' ')}`)
    print('\nThe phases, in seconds:\n  from  until    CPU  files')
    for (const phase of new Set(this.#processes.map((run) => run.phase))) {
      const runs = this.#processes.filter((run) => run.phase === phase)
      const times = [
        Math.min(...runs.map(({ startMs }) => startMs)),
        Math.max(...runs.map(({ endMs }) => endMs)),
        sum(runs.map(({ cpuMs }) => cpuMs)),
      ]
      const files = String(runs.flatMap(({ sources }) => sources).length).padStart(6)
      print(`${times.map(seconds).join(' ')} ${files}  ${phase}`)
    }
    print('')
  }
}
