// Recorded calls of real etcdctl and etcd, repeated with our programs in the place of one or both. CI repeats
// all families with one of our programs beside the real other one; and with both of ours and authentication on, those to which it
// makes no difference.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, suite, test } from 'node:test'
import {
  findProgram,
  inCi,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  ourUtlCommand,
  reservePortBlock,
  sharedFolder,
  skipWithout,
} from '@etcd-ts/testkit'
import {
  type Pair,
  adapted,
  expectedDifferences,
  families,
  familiesWithoutCtl,
  recordedIn,
  signedInFamilies,
  usualFamilies,
} from './golden-differences.ts'
import { type Case, type SignedIn, type Step, afterUsers, canHaveUsers, signedIn } from './golden-users.ts'

const asked = process.env['ETCD_TS_GOLDEN']
const shared = sharedFolder()
const python = findProgram('python3')
const real = { etcd: findProgram('etcd'), etcdctl: findProgram('etcdctl') }

const ours = { etcd: quote(ourServer().command), etcdctl: quote(ourCtlCommand()) }
const pairs: Record<Pair, { etcd: string | undefined; etcdctl: string | undefined }> = {
  'our etcdctl, our etcd': ours,
  'our etcdctl, real etcd': { ...ours, etcd: real.etcd },
  'real etcdctl, our etcd': { ...ours, etcdctl: real.etcdctl },
}

/** What prepares the cases, if it is there: it starts in a third of the time of ours. */
const preparing = real.etcdctl ?? ours.etcdctl

function quote(words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ')
}

/** Runs one of the tools that came with the recording. Exit code 1 means differences. */
function runPython(words: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(python ?? '', words, { maxBuffer: 256 * 1024 * 1024 }, (error, stdout, stderr) => {
      if (error !== null && error.code !== 1) reject(new Error(`${stdout}${stderr}`, { cause: error }))
      else resolve(stdout + stderr)
    })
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

/** The recorded answer, as a JSON line, to a command that makes a lease live longer. */
function withLongerAnswer(answer: string): string {
  const life = lives.get(/"grant", "(\d)"\]/.exec(answer)?.[1] ?? '')
  return life === undefined ? answer : answer.replace(/(?<=TTL\()\d/, String(life))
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
  const timed = {
    setup: setup.map(patient),
    steps: changed.map((step) => withCtlOf(pair, patient(step))),
  }
  // Commands that also ask a stopped member give up after a fraction of a second, and the other members must answer by then.
  return JSON.stringify({ id, ...rest, ...timed }).replaceAll(/(?<=--command-timeout=)\d+ms/g, '4s')
}

interface Repetition {
  readonly family: string
  readonly pair: Pair
  /** Undefined without authentication. */
  readonly user?: SignedIn
}

/** Copies cases and their recorded answers to folders for the tools. */
function selectFamily(
  t: TestContext,
  golden: string,
  { family, pair, user }: Repetition,
): { cases: string; recorded: string; count: number } {
  const folder = makeTempDir(t, 'golden')
  const cases = join(folder, 'cases')
  const recorded = join(folder, 'recorded')
  const name = `${family}.jsonl`
  const linesOf = (path: string): string[] =>
    readFileSync(path, 'utf8')
      .split('\n')
      .filter((text) => text !== '')
  mkdirSync(cases)
  mkdirSync(recorded)
  const all = linesOf(join(golden, 'cases', name)).map((text) => JSON.parse(text) as Case)
  const chosen = user === undefined ? all : all.filter(canHaveUsers)
  const ids = new Set(chosen.map(({ id }) => id))
  const edited = chosen.map((original) =>
    adapt(pair, user === undefined ? original : signedIn(user, original)),
  )
  writeFileSync(join(cases, name), `${edited.join('\n')}\n`)
  const answers = linesOf(join(golden, recordedIn[family] ?? '', name))
    .filter((text) => ids.has((JSON.parse(text) as { readonly case: string }).case))
    .map((text) => withLongerAnswer(user === undefined ? text : afterUsers(text)))
  writeFileSync(join(recorded, name), `${answers.join('\n')}\n`)
  return { cases, recorded, count: answers.length }
}

async function compareFamily(t: TestContext, repetition: Repetition): Promise<void> {
  const { pair } = repetition
  const golden = join(shared ?? '', 'golden')
  const { cases, recorded, count } = selectFamily(t, golden, repetition)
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
  const log = await runPython([join(golden, 'record.py'), ...flags])
  const comparison = await runPython([join(golden, 'compare.py'), recorded, out, '--show', '100000'])

  const differing = new Map<string, string>()
  for (const part of comparison.split(/^--- /m).slice(1)) {
    const step = /^(\S+ step \d+)/.exec(part)?.[1]
    if (step !== undefined) differing.set(step, part)
  }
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

const asRecorded = families.flatMap((family) =>
  (Object.keys(pairs) as Pair[])
    .filter((pair) => pair === 'our etcdctl, our etcd' || !familiesWithoutCtl.includes(family))
    .map((pair): Repetition => ({ family, pair })),
)
const withUsers = Object.entries(signedInFamilies).map(([family, user]): Repetition => ({
  family,
  pair: 'our etcdctl, our etcd',
  user,
}))

function isRun({ family, pair, user }: Repetition): boolean {
  if (asked !== undefined) return asked === 'all' || asked.split(',').includes(family)
  if (user !== undefined) return inCi
  if (pair !== 'our etcdctl, our etcd') return inCi
  return (inCi ? familiesWithoutCtl : usualFamilies).includes(family)
}

// The recorder often waits for servers, so several run side by side.
void suite('recorded answers', { concurrency: 4 }, () => {
  for (const repetition of [...asRecorded, ...withUsers].filter(isRun)) {
    const { family, pair, user } = repetition
    const missing =
      skipWithout(shared, 'the folder of recorded calls (ETCD_TS_SHARED)') ??
      skipWithout(python, 'python3') ??
      skipWithout(pairs[pair].etcd, 'real etcd') ??
      skipWithout(pairs[pair].etcdctl, 'real etcdctl')
    const options = { skip: missing ?? false, timeout: 600_000 }
    const name = `${family}: ${pair}${user === undefined ? '' : `, user ${user}`}`
    void test(name, options, (t) => compareFamily(t, repetition))
  }
  if (asked === undefined && !inCi)
    void test(
      'all families, and those with real programs',
      { skip: 'run with ETCD_TS_GOLDEN=all' },
      () => undefined,
    )
})
