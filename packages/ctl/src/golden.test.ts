/**
 * Replays the recordings of real etcdctl that fail before any request: invalid flags, arguments, files and variables.
 * tests/src/ctl/golden.test.ts replays those that need a cluster.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { recordingsDirectory } from '@etcd-ts/testkit'
import { find } from './cli/execute.ts'
import { root } from './commands/root.ts'
import { run } from './main.ts'
import { MemoryIo } from './testing/memory-io.ts'

const FAMILIES = [
  'kv',
  'txn',
  'compaction',
  'endpoint',
  'alarm',
  'member',
  'lease',
  'lock',
  'elect',
  'check',
  'move-leader',
  'watch',
  'make-mirror',
  'tls',
  'auth',
  'user',
  'role',
]

interface Step {
  readonly case: string
  readonly step: number
  readonly cmd?: readonly string[]
  readonly env: Record<string, string>
  readonly stdin: string | null
  readonly stdout: string
  readonly stderr: string
  readonly exit: number | null
  readonly abridged?: readonly string[]
}

/** Flags of releases after the recorded one. */
const NEWER = new Set(['kv-27-count-only'])
const LOG_LINE = /^(stty: |\{"level":|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+ [A-Z] \| )/
/** Errors that occur only after a request, or in which the recorded etcdctl crashes. */
const NEEDS_MEMBER =
  /"level":|not supported as output format|marshal unsupported|only for `--write-out|no leader endpoint|exit status|exec: |has keys|canceled by the server|watch request line|^panic|^Error: etcdserver:|Failed to/m

function withoutLog(text: string): string {
  const lines = text.split('\n').filter((line) => !LOG_LINE.test(line))
  return lines.join('\n')
}

async function isOurs(args: readonly string[], { stderr }: Step): Promise<boolean> {
  if (stderr.includes('unknown command')) return true
  const found = await find(root, args).catch(() => undefined)
  return found?.path.at(-1)?.run !== undefined
}

async function offlineSteps(family: string): Promise<Step[]> {
  const lines = readFileSync(`${recordingsDirectory}/3.4.23/${family}.jsonl`, 'utf8').trim().split('\n')
  const steps = lines.map((line) => JSON.parse(line) as Step)
  const kept: Step[] = []
  for (const step of steps) {
    const [program, ...args] = step.cmd ?? []
    if (program !== 'etcdctl' || !step.exit || NEEDS_MEMBER.test(step.stderr) || NEWER.has(step.case))
      continue
    if (await isOurs(args, step)) kept.push(step)
  }
  return kept
}

for (const family of FAMILIES) {
  void test(`recorded failures: ${family}`, async (t) => {
    for (const step of await offlineSteps(family)) {
      const name = `${step.case} step ${step.step}: ${step.cmd!.join(' ')}`
      await t.test(name, async () => {
        const io = new MemoryIo(step.env, step.stdin ?? '')
        const exit = await run(step.cmd!.slice(1), io)
        assert.equal(exit, step.exit)
        if (!step.abridged?.includes('stderr')) assert.equal(withoutLog(io.stderr), withoutLog(step.stderr))
        if (!step.abridged?.includes('stdout')) assert.equal(io.stdout, step.stdout)
      })
    }
  })
}
