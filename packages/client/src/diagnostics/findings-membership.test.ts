// Every layout of up to three sites, with learners and with members that are down. The offered commands are applied to it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdts } from '@etcd-ts/api'
import type { ExaminedMember, Finding, Remedy } from './finding-types.ts'
import { findingsOf } from './findings.ts'
import { factsOfReport } from './member-facts.ts'

/** The site of each voter and learner, as a letter. Lower case: it is down. `?`: it has no site. */
interface Layout {
  readonly voters: string
  readonly learners?: string
  /** The size of `--initial-cluster`. */
  readonly configured?: number
}

function membersOf({ voters, learners = '', configured = 0 }: Layout): ExaminedMember[] {
  const letters = (voters + learners).split('')
  const isUp = (letter: string): boolean => letter === letter.toUpperCase()
  const leader = BigInt(letters.findIndex(isUp) + 1)
  const members = letters.map((_, at) => ({ ID: BigInt(at + 1), isLearner: at >= voters.length }))
  return members.map(({ ID: id, isLearner }, at) => {
    const report = { header: { memberId: id }, leader, members, configuredMembers: configured }
    const letter = letters[at]!
    const trip = { sentMs: 0, receivedMs: 0 }
    const facts = isUp(letter) ? factsOfReport(etcdts.ReportResponse.create(report), trip) : undefined
    const listed = { id, name: `m${id}`, peerUrls: [], clientUrls: [], isLearner, endpoint: '' }
    return { ...listed, ...(letter !== '?' && { site: letter.toUpperCase() }), facts, earlier: undefined }
  })
}

function findingsIn(members: readonly ExaminedMember[]): Finding[] {
  return findingsOf({ members, isListed: true, clientCertificates: [], nowMs: 0 })
}

function changesIn(members: readonly ExaminedMember[]): Remedy[] {
  return findingsIn(members).flatMap(({ remedies }) => remedies.filter(({ args }) => args[0] === 'member'))
}

function applied(members: readonly ExaminedMember[], { args: [, verb, id] }: Remedy): ExaminedMember[] {
  return members.flatMap((member) => {
    if (member.id.toString(16) !== id) return member
    return verb === 'remove' ? [] : { ...member, isLearner: false }
  })
}

/** The site that has a majority of the voters, unless it has all of them and `isAloneToo` is false. */
function majorityIn(members: readonly ExaminedMember[], isAloneToo = false): string | undefined {
  const sites = members.filter(({ isLearner }) => !isLearner).map(({ site }) => site)
  return sites.find((site) => {
    const count = sites.filter((each) => each === site).length
    return count > sites.length / 2 && (isAloneToo || count < sites.length)
  })
}

/** The site whose running voters are a quorum. */
function quorumIn(members: readonly ExaminedMember[]): string | undefined {
  const voters = members.filter(({ isLearner }) => !isLearner)
  return ['A', 'B', 'C'].find(
    (name) => voters.filter(({ site, facts }) => site === name && facts).length > voters.length / 2,
  )
}

function* layouts(): Generator<Layout> {
  const upToThree = (site: string): string[] =>
    [0, 1, 2, 3].flatMap((up) =>
      [0, 1, 2, 3]
        .filter((down) => up + down <= 3)
        .map((down) => site.repeat(up) + site.toLowerCase().repeat(down)),
    )
  const learnerSets = ['', 'A', 'B', 'C', 'a', 'AA', 'AB', 'AC', 'BB', 'BC', 'CC', 'Ab', 'ABC']
  for (const a of [...upToThree('A'), 'AAAA', 'AAAa'])
    for (const b of upToThree('B'))
      for (const c of upToThree('C'))
        for (const learners of learnerSets)
          for (const configured of [0, 12])
            if (/[A-C]/.test(a + b + c)) yield { voters: a + b + c, learners, configured }
}

void test('no selection of the offered commands gives a site a majority', () => {
  let offered = 0
  for (const layout of layouts()) {
    const members = membersOf(layout)
    const changes = changesIn(members)
    offered += changes.length
    const outcomes = changes.reduce(
      (all, change) => [...all, ...all.map((each) => applied(each, change))],
      [members],
    )
    for (const outcome of outcomes) {
      const isKept = (isAloneToo: boolean): boolean =>
        [undefined, majorityIn(members, isAloneToo)].includes(majorityIn(outcome, isAloneToo))
      // A majority that includes a dead voter is no quorum yet, and must not become one through a removal elsewhere.
      const site = quorumIn(outcome)
      const isGained =
        site !== undefined &&
        site !== quorumIn(members) &&
        members.some((each) => !each.isLearner && each.site !== site && !outcome.includes(each))
      if (!isKept(true) || !isKept(false) || isGained)
        assert.fail(`${JSON.stringify(layout)}: ${changes.map(({ args }) => args.join(' ')).join()}`)
    }
  }
  assert.ok(offered > 10_000, `${offered} commands`)
})

void test('while all members run, a site is reported exactly if it is one of several and has a majority', () => {
  for (const layout of layouts()) {
    if (/[a-c]/.test(layout.voters)) continue
    const members = membersOf(layout)
    const found = findingsIn(members).find((each) => each.kind === 'siteMajority')
    assert.equal(found?.site, majorityIn(members), JSON.stringify(layout))
  }
})

void test('a lost voter can always be removed, or replaced first', () => {
  for (const layout of layouts()) {
    const members = membersOf({ voters: layout.voters })
    const found = findingsIn(members).find((each) => each.kind === 'unreachable')
    if (layout.learners !== '' || found === undefined || found.remedies.length > 0) continue
    assert.deepEqual(found.replaceFirst, found.members)
    // The server accepts a learner only if the running voters would be a quorum with one more.
    assert.ok(2 * (members.length - found.members.length) > members.length + 1, layout.voters)
  }
})

const CASES: readonly (readonly [name: string, Layout, expected: string])[] = [
  ['2+2 is healthy', { voters: 'AABB' }, ''],
  ['2+2 keeps a learner at one of its sites', { voters: 'AABB', learners: 'A' }, ''],
  ['2+2 gets its tie-breaker', { voters: 'AABB', learners: 'C' }, 'evenVoters promote 5'],
  ['1+1 is healthy', { voters: 'AB', configured: 2 }, ''],
  ['1+1+1 without its third is not', { voters: 'AB', configured: 3 }, 'evenVoters'],
  ['2+2+1 without its third is not', { voters: 'AABB', configured: 5 }, 'evenVoters'],
  [
    'a second failure during a replacement gives no site a quorum',
    { voters: 'aAbBA' },
    'unreachable remove 1',
  ],
  ['2+1 is reported', { voters: 'AAB' }, 'siteMajority'],
  ['2+1 gets its learner at the smaller site', { voters: 'AAB', learners: 'AB' }, 'siteMajority promote 5'],
  ['a learner without a site may be at the larger one', { voters: 'AAB', learners: '?' }, 'siteMajority'],
  ['2+1+1 shrinks at the largest site', { voters: 'AABC' }, 'evenVoters remove 2'],
  ['one site is healthy', { voters: 'AAA', learners: 'B' }, ''],
  ['a standby is not promoted', { voters: 'AA', learners: 'BA' }, 'evenVoters promote 4'],
  ['the dead member of 2+2 stays at first', { voters: 'aABB', learners: 'A' }, 'unreachable'],
  ['it is removed after its replacement is promoted', { voters: 'aABBA' }, 'unreachable remove 1'],
  ['the dead member of 1+1+1 is removed first', { voters: 'aBC' }, 'unreachable remove 1'],
  ['with a voter without a site, 2+2 is an even number', { voters: 'AAB?' }, 'evenVoters remove 4'],
  ['with a voter without a site, 2+1 is not reported', { voters: 'AA?' }, ''],
  ['with a voter without a site, a dead one is removed first', { voters: 'aAB?' }, 'unreachable remove 1'],
]

for (const [name, layout, expected] of CASES)
  void test(name, () => {
    const words = findingsIn(membersOf(layout)).flatMap(({ kind, remedies }) => [
      kind,
      ...remedies.flatMap(({ args }) => args.slice(1)),
    ])
    assert.equal(words.join(' '), expected)
  })

void test('a voter that is not ready does not count towards the quorum', () => {
  const absence = (voters: string): unknown => {
    const members = membersOf({ voters }).map((member, at) =>
      at === 1 ? { ...member, phase: 'stranded' } : member,
    )
    const finding = findingsIn(members).find((each) => each.kind === 'unreachable')!
    return [finding.severity, finding.spare, finding.remedies.length]
  }
  assert.deepEqual(absence('AAa'), ['critical', undefined, 0])
  assert.deepEqual(absence('AAaAA'), ['warning', 0, 1])
})

void test('a voter that was heard of, but not examined, justifies no removal', () => {
  const members = membersOf({ voters: 'Aaa' }).map((member) => {
    const hearing = (receivedBytes: number): ExaminedMember['facts'] =>
      member.facts && { ...member.facts, peers: [{ id: 2n, isConnected: true, receivedBytes }] }
    return { ...member, earlier: hearing(1), facts: hearing(2) }
  })
  const finding = findingsIn(members).find((each) => each.kind === 'unreachable')!
  assert.deepEqual(
    [finding.members.map(({ name }) => name), finding.severity, finding.spare, finding.remedies],
    [['m3'], 'warning', undefined, []],
  )
})

void test('too few ready voters are critical although none is down, unless they have only stepped aside', () => {
  const critical = (...phases: readonly string[]): unknown =>
    findingsIn(
      membersOf({ voters: 'AAA' }).map((member, at) => {
        const phase = phases[at - 1]
        return phase === undefined ? member : { ...member, phase }
      }),
    ).flatMap(({ kind, severity }) => (severity === 'critical' ? kind : []))
  assert.deepEqual(critical('stranded', 'stranded'), ['tooFewReady'])
  assert.deepEqual(critical('stranded'), [])
  assert.deepEqual(critical('stalled', 'stalled'), [])
})
