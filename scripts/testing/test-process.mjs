// Runs tests in a process that cannot hold up the whole run, and that leaves no other process behind.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'

const reporter = new URL('reporter.mjs', import.meta.url).href

/** The process groups that run. */
const groups = new Set()
process.on('exit', () => groups.forEach(killGroup))

function killGroup(id) {
  groups.delete(id)
  try {
    process.kill(-id, 'SIGKILL')
  } catch {
    // Nobody is left in it.
  }
}

/** The command lines of the processes in a group; none where `ps` is missing. */
function commandsIn(id) {
  const { stdout } = spawnSync('ps', ['-A', '-ww', '-o', 'pgid=', '-o', 'args='], { encoding: 'utf8' })
  return (stdout ?? '').match(new RegExp(`(?<=^ *${id} ).*`, 'gm')) ?? []
}

/**
 * Runs the tests of a module, and ends every process that they have started.
 *
 * The process has a session of its own. Linux usually shares the processors between sessions, so that a file which starts many
 * programs takes little from the others.
 *
 * @param module path in a temporary folder: a file with the events is written beside it
 * @param limitMs the process is killed after this time; 0: never
 * @returns `{ results, cpuMs }`. `results` has `{ name, suites, file, outcome }` for each test and suite. `suites` names those around
 *   it. `outcome` is `{ kind, text }` with the kind `passed`, `failed` or `skipped`; what only sums up others has none. A process
 *   that crashes or does not end is one more failure, without suites and file, and its `cpuMs` is 0.
 */
export async function runTestProcess(module, limitMs) {
  writeFileSync(`${module}.events`, '')
  const child = spawn(process.execPath, [`--test-reporter=${reporter}`, module], {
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
  const giveUp = () => {
    left = commandsIn(child.pid)
    killGroup(child.pid)
  }
  const timer = limitMs > 0 ? setTimeout(giveUp, limitMs) : undefined
  const [code, signal] = await once(child, 'exit')
  clearTimeout(timer)
  killGroup(child.pid)

  const { results, unfinished, cpuMs } = readEvents(`${module}.events`)
  const hasFailure = results.some(({ outcome }) => outcome?.kind === 'failed')
  if (unfinished.length === 0 && (code === 0 || (code === 1 && hasFailure))) return { results, cpuMs }
  const name =
    left === undefined
      ? `the process ended with ${signal ?? `exit code ${code}`}`
      : `the process did not end within ${limitMs / 1000} s (ETCD_TS_FILE_SECONDS)`
  const lines = [
    ...unfinished.map((test) => `unfinished: ${test}`),
    ...(left ?? []).map((command) => `killed: ${command}`),
  ]
  return { results: [...results, { name, outcome: { kind: 'failed', text: lines.join('\n') } }], cpuMs }
}

function readEvents(path) {
  const results = []
  const unfinished = new Set()
  let cpuMs = 0
  for (const line of readFileSync(path, 'utf8').split('\n').slice(0, -1)) {
    const { begins, ends, ...result } = JSON.parse(line)
    if (begins !== undefined) unfinished.add(begins)
    else if (ends === undefined) cpuMs = result.cpuMs
    else {
      unfinished.delete(ends)
      results.push({ name: ends, ...result })
    }
  }
  return { results, unfinished: [...unfinished], cpuMs }
}
