// Command lines that etcdctl rejects before it contacts a member. Ours must print the same as etcdctl 3.4.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { suite, test } from 'node:test'
import { cleanEnvironment, findProgram, ourCtlCommand, skipWithout } from '@etcd-ts/testkit'

const refused = [
  'a',
  'd k',
  'dele k',
  'gt k',
  'e',
  '--nope get a',
  '--hex=x get a',
  'get',
  'get a b --prefix',
  'get a --prefix --from-key',
  'get a --limit=0.5',
  'get a --limit=99999999999999999999',
  'get a --order=ascending',
  'get a --sort-by=NAME',
  'get a --consistency=x',
  'get a -z',
  'put',
  'put a 1 --lease=zz',
  'put a 1 --lease=0x1',
  'put a 1 --lease=8000000000000000',
  'put a 1 --ignore-value',
  'del',
  'del a b --prefix',
  'lease grant',
  'lease grant 1e3',
  'lease revoke',
  'lease revoke +x',
  'lease timetolive x',
  'lease keep-alive x',
  'member add',
  'member add m --learner=x',
  'member remove x',
  'member update 1',
  'member promote x',
  'compaction',
  'compaction x',
  'move-leader',
  'move-leader x',
  'elect',
  'lock',
  'make-mirror',
  'txn x',
  'snapshot status',
  'check perf --load=x',
]

const realCtl = findProgram('etcdctl')
/** Ensures that no server is contacted by mistake. */
const nowhere = '--endpoints=unix:///nowhere/etcd'

function refusalOf([program = '', ...before]: readonly string[], words: readonly string[]): object {
  const env = { ...cleanEnvironment(), ETCDCTL_API: '3' }
  const { status, stderr } = spawnSync(program, [...before, nowhere, ...words], { encoding: 'utf8', env })
  return { status, stderr: stderr.replace(/^\{"level":.*\n/gm, '') }
}

void suite('refused command lines', { skip: skipWithout(realCtl, 'real etcdctl') ?? false }, () => {
  for (const line of refused) {
    void test(`etcdctl ${line}`, () => {
      const words = line.split(' ')
      assert.deepEqual(refusalOf(ourCtlCommand(), words), refusalOf([realCtl ?? ''], words))
    })
  }
})
