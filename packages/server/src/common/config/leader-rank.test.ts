import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readMemberOptions } from './member-options.ts'
import { parseServerArguments } from './server-arguments.ts'

const parse = (args: string[], env = {}, file = '') =>
  parseServerArguments(
    args,
    env,
    () => file,
    () => 'localhost',
  )
const WRONG = ['-1', '1.5', 'far', '4294967296']

for (const [source, name, read] of [
  ['a flag', /invalid value.*leader-rank/, (value: string) => parse([`--leader-rank=${value}`])],
  [
    'a variable',
    /invalid value.*ETCD_LEADER_RANK/,
    (value: string) => parse([], { ETCD_LEADER_RANK: value }),
  ],
  [
    'the configuration file',
    /leader-rank/,
    (value: string) => parse(['--config-file=c.yml'], {}, `leader-rank: ${value}`),
  ],
] as const)
  void test(`the leader rank is read from ${source}, and a wrong one stops the start`, () => {
    const result = read('2')
    assert.equal(result.kind === 'run' && result.config.leaderRank, 2)
    for (const refusal of WRONG.map(read)) {
      assert.ok(refusal.kind === 'exit' && refusal.code !== 0)
      assert.match(refusal.stderr + JSON.stringify(refusal.notes), name)
    }
  })

void test('an embedded member takes a leader rank, and rejects a wrong one', () => {
  assert.equal(readMemberOptions({ leaderRank: 2 }).leaderRank, 2)
  for (const leaderRank of WRONG.map(Number))
    assert.throws(() => readMemberOptions({ leaderRank }), /invalid value .* for option leaderRank/)
})
