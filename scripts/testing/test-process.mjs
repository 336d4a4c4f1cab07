// Runs tests in a process that cannot hold up the whole run, and that leaves no other process behind.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { cpuMsByFile } from './cpu-time.mjs'

const reporter = new URL('reporter.mjs', import.meta.url).href

const POLLS_PER_TIMEOUT = 20

/** The timeout of a test. A scaled test may take long, but a hung one must still end the run. */
export function timeoutSecondsOf({ ETCD_TS_TIMEOUT_SECONDS: given, ETCD_TS_SCALE: scale }) {
  if (given) return Number(given)
  return scale ? 1800 * Math.max(1, Number(scale)) : 300
}

/** The running process groups. */
const groups = new Set()
process.on('exit', () => groups.forEach(killGroup))

function killGroup(id) {
  groups.delete(id)
  try {
    process.kill(-id, 'SIGKILL')
  } catch {
    // The group is already empty.
  }
}

/** The command lines of the processes in a group; none where `ps` is missing. */
function commandsIn(id) {
  const { stdout } = spawnSync('ps', ['-A', '-ww', '-o', 'pgid=', '-o', 'args='], { encoding: 'utf8' })
  return (stdout ?? '').match(new RegExp(`(?<=^ *${id} ).*`, 'gm')) ?? []
}

/**
 * Runs the tests of a module, then kills every process that they have started.
 *
 * The process gets its own session. Linux usually divides CPU time between sessions, so a file that starts many processes
 * does not starve the others.
 *
 * @param module path in a temporary directory; the event log is written beside it
 * @param timeoutMs the process is killed when no test has started or finished for this long; 0: never. Unlike `--test-timeout`, this
 *   also stops a synchronous loop or a process that does not exit.
 * @returns `{ results, cpuMs }`. `results` has `{ name, suites, file, outcome }` for each test and suite. `suites` names those around
 *   it. `outcome` is `{ kind, text }` with the kind `passed`, `failed` or `skipped`; an entry that only aggregates others has none.
 *   A process that crashes or times out is one more failure, without suites and file. `cpuMs` maps each file to its CPU time.
 */
export async function runTestProcess(module, timeoutMs, nodeFlags = []) {
  const events = `${module}.events`
  writeFileSync(events, '')
  const child = spawn(process.execPath, [...nodeFlags, `--test-reporter=${reporter}`, module], {
    detached: true,
    env: { ...process.env, NODE_TEST_CONTEXT: undefined },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  groups.add(child.pid)
  // A program that has left the group may keep these pipes open.
  child.stdout.unref().on('data', (chunk) => process.stdout.write(chunk))
  child.stderr.unref().on('data', (chunk) => process.stderr.write(chunk))
  /** @type {string[] | undefined} */
  let left
  const stopWatching = watchProgress(events, timeoutMs, () => {
    left = commandsIn(child.pid)
    killGroup(child.pid)
  })
  const [code, signal] = await once(child, 'exit')
  stopWatching()
  killGroup(child.pid)

  const { results, unfinished, cpuMs } = readEvents(events)
  const hasFailure = results.some(({ outcome }) => outcome?.kind === 'failed')
  if (unfinished.length === 0 && (code === 0 || (code === 1 && hasFailure))) return { results, cpuMs }
  const name =
    left === undefined
      ? `the process exited with ${signal ?? `exit code ${code}`}`
      : `${unfinished.at(-1) ?? 'the process'} timed out after ${timeoutMs / 1000} s (ETCD_TS_TIMEOUT_SECONDS)`
  const lines = [
    ...unfinished.map((test) => `unfinished: ${test}`),
    ...(left ?? []).map((command) => `killed: ${command}`),
  ]
  return { results: [...results, { name, outcome: { kind: 'failed', text: lines.join('\n') } }], cpuMs }
}

/**
 * Calls `onTimeout` once the file `path` has not grown for `timeoutMs`. It counts polls instead of reading a clock, so a machine that
 * was suspended fails no test.
 *
 * @returns a function that stops watching
 */
function watchProgress(path, timeoutMs, onTimeout) {
  if (timeoutMs === 0) return () => {}
  let lastSize = 0
  let idlePolls = 0
  const timer = setInterval(() => {
    const { size } = statSync(path)
    idlePolls = size === lastSize ? idlePolls + 1 : 0
    lastSize = size
    if (idlePolls === POLLS_PER_TIMEOUT) onTimeout()
  }, timeoutMs / POLLS_PER_TIMEOUT)
  return () => clearInterval(timer)
}

function readEvents(path) {
  const results = []
  const unfinished = new Set()
  const samples = []
  for (const line of readFileSync(path, 'utf8').split('\n').slice(0, -1)) {
    const { begins, ends, ...result } = JSON.parse(line)
    if (begins !== undefined) unfinished.add(begins)
    else if (ends === undefined) samples.push(result)
    else {
      unfinished.delete(ends)
      results.push({ name: ends, ...result })
    }
  }
  return { results, unfinished: [...unfinished], cpuMs: cpuMsByFile(samples) }
}
