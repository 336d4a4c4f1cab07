// @tier long
// @schedule alone
// Replays recorded sessions of etcdctl and etcd with our programs in place of one or both. `golden-plan.ts` assigns
// the cases to the combinations.
import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, suite, test } from 'node:test'
import {
  findProgram,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  ourUtlCommand,
  recordingsDirectory,
  reservePortBlock,
  skipWithout,
} from '@etcd-ts/testkit'
import { withoutAdditions } from './golden-additions.ts'
import { type Pair, adapted, expectedDifferences, keepingHistory, recordedIn } from './golden-differences.ts'
import { type Repetition, chosenFamilies, repetitionsOf } from './golden-plan.ts'
import { type Case, type Step, afterUsers, signedIn } from './golden-users.ts'

const python = findPython()
const real = { etcd: findProgram('etcd'), etcdctl: findProgram('etcdctl') }

const ours = { etcd: quote(ourServer().command), etcdctl: quote(ourCtlCommand()) }
const pairs: Record<Pair, { etcd: string | undefined; etcdctl: string | undefined }> = {
  'our etcdctl, our etcd': ours,
  'our etcdctl, real etcd': { ...ours, etcd: real.etcd },
  'real etcdctl, our etcd': { ...ours, etcdctl: real.etcdctl },
}

/** The etcdctl for the set-up steps. etcd's is preferred, because it starts in a third of the time. */
const preparing = real.etcdctl ?? ours.etcdctl

/** The interpreter itself: what PATH has may be a script of a version manager, which takes longer to start than Python. */
function findPython(): string | undefined {
  const path = findProgram('python3')
  return path && execFileSync(path, ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim()
}

function linesOf(path: string): string[] {
  return readFileSync(path, 'utf8')
    .split('\n')
    .filter((text) => text !== '')
}

function quote(words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ')
}

/** Runs one of the tools that came with the recording. Exit code 1 means differences. They use the standard library only, and
 * `-I -S` shortens Python's start-up. */
function runPython(words: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(
      python ?? '',
      ['-I', '-S', ...words],
      { maxBuffer: 256 * 1024 * 1024 },
      (error, stdout, stderr) => {
        if (error !== null && error.code !== 1) reject(new Error(`${stdout}${stderr}`, { cause: error }))
        else resolve(stdout + stderr)
      },
    )
  })
}

/** Seconds for programs that do not show when they are ready; the recording allows a fraction of a second. */
const BEGINNING_SECONDS = 2

/** Seconds for what programs print after a change. */
const OUTPUT_SECONDS = 1

/**
 * Seconds that keys and leases live, by those in the recording: on a busy machine, the commands that follow take that long. What lives
 * for one second is waited for. What lives for three is kept alive, and the next command must come before the second renewal.
 */
const lives: ReadonlyMap<string, number> = new Map([
  ['1', 6],
  ['3', 30],
])

/** Seconds that a case waits longer for the end of a key or a lease. */
const LONGER_WAIT_SECONDS = 5

/** Seconds until a program has printed what the next step needs. */
const PATIENCE_SECONDS = 60

function withLongerLife(cmd: readonly string[]): readonly string[] {
  return cmd.map((word, i) =>
    ['grant', '--ttl'].includes(cmd[i - 1] ?? '') ? String(lives.get(word) ?? word) : word,
  )
}

/** Adjusts the TTL in a recorded line to match `withLongerLife`. The lease is from that step, or from its case's set-up. */
function withLongerAnswer(answer: string, { setup = [] }: Case): string {
  const life = lives.get(/"grant", ?"(\d)"\]/.exec(answer + JSON.stringify(setup))?.[1] ?? '')
  return life === undefined ? answer : answer.replace(/(?<=TTL\()\d/, String(life))
}

/** The recording sleeps while a member starts that logs only errors. Here its log says when it is ready. */
function withReadyLine(step: Step): Step {
  const { cmd = [], settle } = step
  if (cmd[0] !== 'etcd' || settle === undefined || cmd.slice(-2).join(' ') !== '--log-level error')
    return step
  return { ...step, cmd: cmd.slice(0, -2), until: 'ready to serve client requests' }
}

/** The step, with enough time for a busy machine. */
function patient(step: Step): Step {
  const isBlind = step.settle !== undefined && step.until === undefined
  return {
    ...step,
    ...(step.cmd && { cmd: withLongerLife(step.cmd) }),
    ...(isBlind && { settle: Math.max(step.settle, BEGINNING_SECONDS) }),
    ...(step.until !== undefined && { timeout: PATIENCE_SECONDS }),
    ...(step.sleep !== undefined && {
      sleep: step.sleep > 1 ? step.sleep + LONGER_WAIT_SECONDS : Math.max(step.sleep, OUTPUT_SECONDS),
    }),
  }
}

/** The step, with our etcdctl where `pair` has it. */
function withCtlOf(pair: Pair, step: Step): Step {
  const [program, ...args] = step.cmd ?? []
  return program === 'etcdctl' && pairs[pair].etcdctl === ours.etcdctl
    ? { ...step, cmd: [ourCtlCommand().at(-1)!, ...args] }
    : step
}

/** The case, with enough time for a busy machine, and with the etcdctl of `pair` in the recorded steps. */
function adapt(pair: Pair, { id, setup = [], steps, ...rest }: Case): string {
  const changed = steps.map((step, i) => ({
    ...step,
    ...adapted.find(({ case: name, step: number }) => id.startsWith(`${name}-`) && i === number)?.change,
  }))
  const [first] = changed
  const isOurRestore = first?.cmd?.[0] === 'etcdutl' || pairs[pair].etcdctl === ours.etcdctl
  if (isOurRestore && keepingHistory.some((name) => id.startsWith(`${name}-`)))
    first!.cmd = [...first!.cmd!, '--bump-revision=0']
  const timed = {
    setup: setup.map(patient),
    steps: changed.map((step) => withCtlOf(pair, patient(withReadyLine(step)))),
  }
  // Commands that also contact a stopped member time out in a fraction of a second, and the other members must
  // respond by then.
  return JSON.stringify({ id, ...rest, ...timed }).replaceAll(/(?<=--command-timeout=)\d+ms/g, '4s')
}

/** Writes the selected cases and their recordings to directories for the Python tools. */
function selectFamily(
  t: TestContext,
  { family, pair, user, cases: chosen }: Repetition,
): { cases: string; recorded: string; count: number } {
  const folder = makeTempDir(t, 'golden')
  const cases = join(folder, 'cases')
  const recorded = join(folder, 'recorded')
  const name = `${family}.jsonl`
  mkdirSync(cases)
  mkdirSync(recorded)
  const edited = chosen.map((original) =>
    adapt(pair, user === undefined ? original : signedIn(user, original)),
  )
  writeFileSync(join(cases, name), `${edited.join('\n')}\n`)
  const answers = linesOf(join(recordingsDirectory, recordedIn[family] ?? '3.4.23', name)).flatMap((text) => {
    const recording = JSON.parse(text) as { readonly case: string }
    const original = chosen.find(({ id }) => id === recording.case)
    return original ? withLongerAnswer(user === undefined ? text : afterUsers(text), original) : []
  })
  writeFileSync(join(recorded, name), `${answers.join('\n')}\n`)
  return { cases, recorded, count: answers.length }
}

/** Rewrites a recording of ours without what our programs have added to the output of 3.4. */
function removeAdditions(path: string): void {
  const steps = linesOf(path).map((text) => {
    const step = JSON.parse(text) as {
      cmd?: string[]
      stdout: string
      stderr: string
      url?: string
      body?: string
    }
    if (step.url === '/version')
      return JSON.stringify({ ...step, body: step.body?.replaceAll(/,"(?:storage|etcdts)":"[^"]*"/g, '') })
    // The comparison ignores this figure but not its sign. It is negative if the member has released memory meanwhile.
    if (step.cmd?.includes('datascale') === true)
      return JSON.stringify({ ...step, stdout: step.stdout.replace('memory used : -', 'memory used : ') })
    const [program, ...args] = step.cmd ?? []
    return program === ourCtlCommand().at(-1)
      ? JSON.stringify({ ...step, ...withoutAdditions(args, step) })
      : text
  })
  writeFileSync(path, `${steps.join('\n')}\n`)
}

async function compareFamily(t: TestContext, repetition: Repetition): Promise<void> {
  const { pair } = repetition
  const { cases, recorded, count } = selectFamily(t, repetition)
  const out = makeTempDir(t, 'golden-ours')
  const base = await reservePortBlock(t)
  const etcdutl = quote(ourUtlCommand())
  const target = {
    cases,
    out,
    'port-base': String(base),
    'start-timeout': String(PATIENCE_SECONDS),
    etcd: pairs[pair].etcd ?? '',
    etcdctl: preparing,
    etcdutl,
  }
  const flags = Object.entries(target).map(([flag, value]) => `--${flag}=${value}`)
  const log = await runPython([join(recordingsDirectory, 'record.py'), ...flags])
  removeAdditions(join(out, `${repetition.family}.jsonl`))
  const comparison = await runPython([join(recordingsDirectory, 'compare.py'), recorded, out])

  const differing = new Map<string, string>()
  for (const part of comparison.split(/^--- /m).slice(1)) {
    const step = /^(\S+ step \d+)/.exec(part)?.[1]
    if (step !== undefined) differing.set(step, part)
  }
  // An exception in Python also exits with 1, and would look like a comparison without differences.
  assert.match(comparison, new RegExp(`^${count - differing.size} passed, ${differing.size} failed$`, 'm'))
  const excused = (step: string): boolean =>
    expectedDifferences.some(
      (difference) =>
        (difference.pairs ?? [pair]).includes(pair) &&
        difference.steps.some((name) => step === name || step.startsWith(`${name} step `)),
    )
  const unexpected = [...differing].filter(([step]) => !excused(step))
  t.diagnostic(
    `${count - differing.size} of ${count} agree, ${differing.size - unexpected.length} differ as expected`,
  )
  assert.equal(unexpected.length, 0, `${log}\n${unexpected.map(([, text]) => text).join('\n')}`)
}

const skip = skipWithout(python, 'python3') ?? false

// The recorder often waits for servers, so several run side by side.
void suite('recorded answers', { concurrency: 4, skip }, () => {
  for (const family of chosenFamilies) {
    const cases = linesOf(join(recordingsDirectory, 'cases', `${family}.jsonl`)).map(
      (text) => JSON.parse(text) as Case,
    )
    for (const repetition of repetitionsOf(family, cases)) {
      const { pair, user } = repetition
      const name = `${family}: ${pair}${user === undefined ? '' : `, user ${user}`}`
      const missing =
        skipWithout(pairs[pair].etcd, 'real etcd') ?? skipWithout(pairs[pair].etcdctl, 'real etcdctl')
      void test(name, { skip: missing ?? false }, (t) => compareFamily(t, repetition))
    }
  }
})
