// @tier long
// @schedule alone
// Its clients send at a fixed rate that takes more than one CPU. With less, a member that joins takes a minute to catch up.
// Keeps `npm run soak` working. The run is too short for a verdict on the curves.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { firstSeed, makeTempDir } from '@etcd-ts/testkit'
import { soak } from './soak.ts'

void test(`a short soak run has each kind of fault, and loses nothing (seed ${firstSeed})`, async (t) => {
  const directory = makeTempDir(t, 'soak')
  const lines: string[] = []
  await soak(t, { minutes: 0.1, seed: firstSeed, directory, print: (line) => lines.push(line) })
  assert.match(lines.join('\n'), /faults: (1 × [\w ]+[,;] ){9}the backup restores the same data/)
  assert.match(readFileSync(join(directory, 'samples.jsonl'), 'utf8'), /"m1":\{.*"wal":[1-9]/)
  const picture = readFileSync(join(directory, 'soak.svg'), 'utf8')
  assert.match(picture, /p99 latency/)
  assert.doesNotMatch(picture, /NaN|undefined/)
})
