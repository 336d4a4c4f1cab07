// Node looks for some of its own flags among the arguments of the program that it runs.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type TestContext, describe, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { cleanEnvironment, makeTempDir, tier } from '@etcd-ts/testkit'
import { ours, testCluster, theirs } from './subjects.ts'

/** The programs have flags of these names themselves. */
const SHARED = new Set(['--help', '-h', '--version', '--debug', '--config-file', '--log-level'])
const UNKNOWN = '--no-such-flag'

function flagsOfNode(): string[] {
  const listed = execFileSync(process.execPath, ['--help'], { encoding: 'utf8' }).match(
    /(?<=\s)--?[a-z][\w-]*/g,
  )!
  const all = new Set([...listed, ...process.allowedNodeEnvironmentFlags, '--node-options'])
  return [...all].filter((flag) => !SHARED.has(flag))
}

/** Returns a function that runs a program beside files that would make Node create the file `ran`, and gives the exit code. */
function trap(t: TestContext): (program: string, ...words: string[]) => number | null {
  const cwd = makeTempDir(t)
  const configuration = JSON.stringify({ nodeOptions: { require: ['./script.cjs'] } })
  const files = {
    'script.cjs': `require('node:fs').writeFileSync('ran', '')`,
    variables: 'NODE_OPTIONS=--require=./script.cjs',
    'node.config.json': configuration,
  }
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content)
  return (program, ...words) => {
    const { status, stderr } = spawnSync(program, words, { cwd, env: cleanEnvironment(), encoding: 'utf8' })
    assert.deepEqual(readdirSync(cwd).toSorted(), Object.keys(files).toSorted())
    assert.match(stderr, /unknown|not defined/i, 'the program rejects the flag itself')
    return status
  }
}

void describe("Node's flags are unknown flags", { skip: theirs.skip }, () => {
  for (const [program, reference] of [
    [ours.etcd, theirs.etcd],
    [ours.etcdctl, theirs.etcdctl],
    [ours.etcdutl, theirs.etcdutl],
    [testCluster, testCluster],
  ] as const) {
    const name = basename(program)
    const first = name.endsWith('tl') ? ['version'] : []

    void test(`to ${name}, all at once`, (t) => {
      const run = trap(t)
      const expected = run(reference, ...first, UNKNOWN)
      for (const value of ['variables', 'node.config.json']) {
        const words = flagsOfNode().map((flag) => `${flag}=${value}`)
        assert.equal(run(program, ...first, UNKNOWN, ...words), expected)
      }
    })

    // The programs start Node alike, and this one is the quickest.
    if (name !== 'etcdutl') continue
    void test(`to ${name}, one at a time`, tier('long'), async (t) => {
      const run = trap(t)
      const expected = run(reference, UNKNOWN, 'variables')
      // Some single letters are the programs' own.
      for (const flag of flagsOfNode().filter((each) => each.startsWith('--'))) {
        await t.test(flag, () => assert.equal(run(program, flag, 'variables'), expected))
        await setImmediate() // lets the runner hear of the progress
      }
    })
  }
})
