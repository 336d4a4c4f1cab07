import assert from 'node:assert/strict'
import { test } from 'node:test'
import { raftpb } from '@etcd-ts/api'
import { CHANGE_OVERRUN_MAX } from '@etcd-ts/raft'
import { type Member, memberJson } from '../members/member.ts'
import { dataPaths } from '../paths.ts'
import { planRecovery } from './plan.ts'
import type { Survey } from './survey.ts'

const member = (id: bigint, isLearner = false): Member => {
  return { id, name: `m${id}`, peerUrls: [`http://m${id}`], clientUrls: [], isLearner }
}

function addition(index: number, id: bigint, urlsOf = id): raftpb.Entry {
  const context = Buffer.from(memberJson({ ...member(urlsOf), id }))
  const data = raftpb.ConfChange.encode({
    type: raftpb.ConfChangeType.ConfChangeAddNode,
    nodeId: id,
    context,
  })
  return { type: raftpb.EntryType.EntryConfChange, index, term: 2, data }
}

function removal(index: number, nodeId: bigint): raftpb.Entry {
  const data = raftpb.ConfChange.encode({ type: raftpb.ConfChangeType.ConfChangeRemoveNode, nodeId })
  return { type: raftpb.EntryType.EntryConfChange, index, term: 2, data }
}

/** A directory by what it holds, as `INDEX/TERM`. The log begins after the snapshot, and all its entries are of one term. */
function survey(
  id: bigint,
  {
    log,
    snapshot = '0/0',
    isIntact = true,
    db,
    changes = [],
    commit = 0,
    voters = [1n, 2n, 3n],
    firstVoters = voters,
  }: {
    log?: string
    snapshot?: string
    isIntact?: boolean
    db?: string
    changes?: raftpb.Entry[]
    commit?: number
    voters?: bigint[]
    firstVoters?: bigint[]
  },
): Survey {
  const place = (text: string): { index: number; term: number } => {
    const [index = 0, term = 0] = text.split('/').map(Number)
    return { index, term }
  }
  const members = [...voters.map((voter) => member(voter)), member(4n, true)]
  return {
    paths: dataPaths(`m${id}`),
    log:
      log === undefined
        ? undefined
        : {
            memberId: id,
            clusterId: 7n,
            snapshot: place(snapshot),
            last: place(log),
            terms: [{ index: place(snapshot).index + 1, term: place(log).term }],
            history: {
              start: place(snapshot),
              confState: { voters: db === undefined && snapshot === '0/0' ? [] : firstVoters, learners: [] },
              changes,
              commit,
            },
            isIntact,
          },
    database:
      db === undefined
        ? undefined
        : { path: 'db', applied: place(db), revision: 1, members, corruptIds: [], isDiverged: false },
    faults: [],
  }
}

for (const { name, surveys, from, log, database, isCertain } of [
  {
    name: 'the longer of two logs of one term is ahead',
    surveys: [survey(1n, { log: '9/2', db: '9/2' }), survey(2n, { log: '12/2', db: '8/2' })],
    from: 'm2',
    log: 'm2',
    database: 'm2',
    isCertain: true,
  },
  {
    name: 'a later term is ahead of more entries',
    surveys: [survey(1n, { log: '9/3', db: '9/3' }), survey(2n, { log: '12/2', db: '8/2' })],
    from: 'm1',
    log: 'm1',
    database: 'm1',
    isCertain: true,
  },
  {
    name: 'one log of three can lack a write',
    surveys: [survey(1n, { log: '9/3', db: '9/3' }), survey(4n, { log: '9/3', db: '9/3' })],
    from: 'm1',
    log: 'm1',
    database: 'm1',
    isCertain: false,
  },
  {
    name: 'a log goes on from the database of another member',
    surveys: [survey(1n, { log: '20/2', snapshot: '10/2' }), survey(2n, { log: '15/2', db: '15/2' })],
    from: 'm1',
    log: 'm1',
    database: 'm2',
    isCertain: true,
  },
  {
    name: 'a log does not go on from a database that had other entries, or that is older than its snapshot',
    surveys: [
      survey(1n, { log: '20/2', snapshot: '10/2' }),
      survey(2n, { db: '15/3' }),
      survey(3n, { db: '9/2' }),
    ],
    from: 'm2',
    log: 'none',
    database: 'm2',
    isCertain: false,
  },
  {
    name: 'a log that begins with the first entry needs no database',
    surveys: [survey(1n, { log: '20/2' })],
    from: 'm1',
    log: 'm1',
    database: 'none',
    isCertain: false,
  },
  {
    name: 'a database is used alone if its log is damaged before that, also without a term',
    surveys: [survey(1n, { log: '5/2', isIntact: false, db: '20/0' })],
    from: 'm1',
    log: 'none',
    database: 'm1',
    isCertain: false,
  },
  {
    name: 'a log is preferred to a database that is as advanced, which has no v2 keys',
    surveys: [
      survey(1n, { db: '9/2' }),
      survey(2n, { log: '9/2', db: '9/2' }),
      survey(3n, { log: '9/2', db: '9/2' }),
    ],
    from: 'm2',
    log: 'm2',
    database: 'm2',
    isCertain: true,
  },
  {
    name: 'a whole log that cannot be used proves nothing',
    surveys: [survey(1n, { log: '140/2', snapshot: '100/2' }), survey(2n, { log: '10/2', db: '10/2' })],
    from: 'm2',
    log: 'm2',
    database: 'm2',
    isCertain: false,
  },
  {
    name: 'a database without a term does not get that of later entries',
    surveys: [survey(1n, { log: '140/3', snapshot: '100/3' }), survey(2n, { log: '90/2', db: '10/0' })],
    from: 'm2',
    log: 'm2',
    database: 'm2',
    isCertain: false,
  },
  {
    name: 'voters that the log adds after the database may have acknowledged writes',
    surveys: [
      survey(1n, { log: '12/2', db: '9/2', changes: [addition(10, 5n), addition(11, 6n)] }),
      survey(2n, { log: '9/2', db: '9/2' }),
    ],
    from: 'm1',
    log: 'm1',
    database: 'm1',
    isCertain: false,
  },
]) {
  void test(name, () => {
    const plan = planRecovery(surveys)
    const { needed, whole } = plan.certainty
    const nameOf = (found: Survey | undefined): string => found?.paths.dataDir ?? 'none'
    assert.deepEqual(
      {
        from: nameOf(plan.from),
        log: nameOf(plan.log),
        database: nameOf(plan.database),
        isCertain: whole >= needed && needed > 0,
      },
      { from, log, database, isCertain },
    )
  })
}

const SETTLED = 10 + CHANGE_OVERRUN_MAX
const removed = { firstVoters: [1n, 2n, 3n], changes: [removal(10, 3n)] }
const ending = (index: number, term = 2) => ({ log: `${index}/${term}`, db: `${index}/${term}` })

// Member 1 is the only survivor of the voters 1 and 2. `doubt` is the index of the change that leaves one.
// prettier-ignore
for (const [name, directory, doubt] of [
  ['one of two founders has every write', ending(12), undefined],
  ['the voters before a removal may have acknowledged writes', { ...removed, ...ending(10) }, 10],
  ['later writes do not show that the leader has applied a removal', { ...removed, ...ending(SETTLED - 1) }, 10],
  ['nor does an election', { ...removed, ...ending(12, 3) }, 10],
  ['enough committed entries settle a removal', { ...removed, ...ending(SETTLED) }, undefined],
  ['entries that are not committed do not', { ...removed, log: `${SETTLED}/2`, db: '10/2' }, 10],
  ['a later change that is committed settles a removal', { ...removed, changes: [removal(10, 3n), removal(11, 9n)], log: '11/2', db: '10/2', commit: 11 }, undefined],
  ['one that is not committed does not', { ...removed, changes: [removal(10, 3n), removal(11, 9n)], log: '11/2', db: '10/2' }, 10],
  ['the only voter before an addition has every write', { firstVoters: [1n], changes: [addition(10, 2n)], ...ending(10) }, undefined],
  ['the added voter may lack some', { firstVoters: [2n], changes: [addition(10, 1n)], ...ending(10) }, 10],
  ['a database of etcd 3.4 can have a removal beyond its consistent index', { ...removed, log: '10/2', db: '9/0', commit: 10 }, 10],
  ['or an addition', { firstVoters: [2n], changes: [addition(10, 1n)], log: '10/2', db: '9/0', commit: 10 }, 10],
  ['rejected additions add no voters', { changes: [addition(10, 5n, 2n), addition(11, 6n, 2n)], ...ending(12) }, undefined],
  ['nor do those that will be rejected', { changes: [addition(10, 5n, 2n), addition(11, 6n, 2n)], log: '11/2', db: '9/2' }, undefined],
  ['an addition that is undone later was not rejected', { changes: [addition(9, 3n), removal(10, 3n)], ...ending(10) }, 10],
  ['that of a removed ID was', { ...removed, changes: [removal(10, 3n), addition(11, 3n)], ...ending(11) }, undefined],
  ['a snapshot may hide a change', { snapshot: '10/2', ...ending(12) }, 10],
  ['enough committed entries settle what a snapshot hides', { snapshot: '10/2', ...ending(SETTLED) }, undefined],
] satisfies Array<[string, Parameters<typeof survey>[1], number | undefined]>) {
  void test(name, () => {
    const { whole, needed, changeIndex } = planRecovery([survey(1n, { voters: [1n, 2n], ...directory })]).certainty
    assert.deepEqual([whole >= needed, changeIndex], [doubt === undefined, doubt])
  })
}

void test('any log with the same last entry may prove the claim, in either order', () => {
  const voters = [1n, 2n, 3n, 5n]
  const hiding = survey(1n, { voters, snapshot: '10/2', ...ending(12) })
  const whole = survey(2n, { voters, ...ending(12) })
  for (const surveys of [
    [hiding, whole],
    [whole, hiding],
  ]) {
    const { certainty } = planRecovery(surveys)
    assert.deepEqual([certainty.whole, certainty.needed, certainty.changeIndex], [2, 2, undefined])
  }
})

void test('a stale row of the database does not keep its peer URL from a new voter', () => {
  const directory = survey(1n, { voters: [1n, 2n], log: '10/2', db: '9/2', changes: [addition(10, 5n, 4n)] })
  assert.deepEqual(planRecovery([directory]).voterSets[0]?.ids, [1n, 2n, 5n])
})

void test('directories of different clusters are not mixed, and empty ones are no use', () => {
  const [one, other] = [survey(1n, { log: '9/2' }), survey(2n, { log: '9/2' })]
  const stranger = { ...other, log: { ...other.log!, clusterId: 8n } }
  assert.throws(() => planRecovery([one, stranger]), { message: 'm1 and m2 belong to different clusters' })
  assert.throws(() => planRecovery([survey(1n, {})]), /none of the directories/)
})

void test('the last voter stays a member, because the log can contain its rejected removal', () => {
  const changes = [2n, 3n, 1n].map((id, i) => removal(9 + i, id))
  const plan = planRecovery([survey(1n, { log: '11/2', db: '8/2', changes })])
  assert.deepEqual([plan.survivor?.id, plan.members.map(({ id }) => id)], [1n, [1n, 4n]])
})

void test('a voter starts the new cluster if the directory does not say whose it is', () => {
  assert.equal(planRecovery([survey(2n, { db: '9/2' })]).survivor?.id, 1n)
})
