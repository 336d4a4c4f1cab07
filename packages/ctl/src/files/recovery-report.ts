import { hexId, shellWord } from '@etcd-ts/api'
import { type Member, type RecoveryPlan, type Survey, dataPaths } from '@etcd-ts/data-dir'
import { printable } from '@etcd-ts/platform/terminal'
import { type Format, display } from '../output/display.ts'
import { fieldLine } from '../output/fields.ts'
import { table } from '../output/table.ts'
import type { Io } from '../process/io.ts'

/** The cluster to create: its first member, and those that join as learners. */
export interface NewCluster {
  readonly dataDir: string
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly clientUrls: readonly string[]
  readonly others: readonly Member[]
}

export interface Recovery {
  readonly surveys: readonly Survey[]
  readonly plan: RecoveryPlan
  readonly cluster: NewCluster
}

const HEADINGS = [
  'data directory',
  'member',
  'raft term',
  'raft index',
  'applied index',
  'revision',
  'members',
]

/** Prints the state of each data directory and the recovery steps. @throws ExitError */
export function displayRecovery(io: Io, format: Format, recovery: Recovery): void {
  const { surveys } = recovery
  display(io, format, {
    simple: () => surveys.map((survey) => `${cellsOf(survey).join(', ')}\n`).join('') + textOf(recovery),
    table: () => table(HEADINGS, surveys.map(cellsOf)) + textOf(recovery),
    json: () => `${printable(JSON.stringify(recordOf(recovery)))}\n`,
    fields: () => fieldsOf(recovery),
  })
}

/** Returns the columns of `HEADINGS`, with a dash for unknown values. */
function factsOf({ paths, log, database }: Survey): (string | number | bigint)[] {
  const names = database?.members.map(nameOf).sort()
  return [
    paths.dataDir,
    log?.memberId ?? '-',
    log?.last.term ?? '-',
    log?.last.index ?? '-',
    database?.applied.index ?? '-',
    database?.revision ?? '-',
    names?.join(' ') ?? '-',
  ]
}

function cellsOf(survey: Survey): string[] {
  return factsOf(survey).map((fact) => (typeof fact === 'bigint' ? hexId(fact) : printable(String(fact))))
}

function textOf(recovery: Recovery): string {
  const { surveys, plan } = recovery
  return [
    ...surveys.flatMap(({ faults }) => faults.map((fault) => `corrupt: ${fault}\n`)),
    `\n${sourceOf(plan)}\n${certaintyOf(plan)}\n\n`,
    ...stepsOf(recovery).map((step, i) => `${i + 1}. ${step}\n`),
  ]
    .join('')
    .replace(/[^\n]+/g, printable)
}

function sourceOf({ from, log, database, last }: RecoveryPlan): string {
  const most = `The most advanced is ${from.paths.dataDir}, up to entry ${last.index} of term ${last.term}.`
  if (log === undefined) return `${most} Its log cannot be used, only its database.`
  if (database === from) return most
  return database === undefined
    ? `${most} Its log is replayed from the first entry.`
    : `${most} Its log is used with the database of ${database.paths.dataDir}.`
}

function mayMissWrites({ certainty: { voters, needed, whole } }: RecoveryPlan): boolean {
  return voters === 0 || whole < needed
}

function certaintyOf(plan: RecoveryPlan): string {
  const { voters, needed, whole, unused, changeIndex, isHidden } = plan.certainty
  const found = `the logs of ${whole} of ${voters} voters are present and intact`
  if (!mayMissWrites(plan)) return `No acknowledged write is missing: ${found}.`
  if (unused?.log !== undefined) {
    const { snapshot, last } = unused.log
    return (
      `Acknowledged writes may be missing: the log of ${unused.paths.dataDir} extends to entry ${last.index} of term ${last.term}, but cannot be used.\n` +
      `It needs a database that ends between entries ${snapshot.index} and ${last.index}: add the directory of a member that has one.`
    )
  }
  if (voters === 0) return 'Acknowledged writes may be missing: no directory records the membership.'
  const advice =
    "Add another voter's directory if there is one. Otherwise check the last writes that clients made, and repeat those that are missing."
  if (changeIndex === undefined)
    return `Acknowledged writes may be missing: ${found}, and ${needed} are needed to be certain.\n${advice}`
  const [change, logs] = isHidden
    ? [
        `the log starts after entry ${changeIndex}, and may hide a recent change of voters`,
        `${whole} of the known voters`,
      ]
    : [`the voters changed recently, at entry ${changeIndex}`, `${whole} of those ${voters} voters`]
  return (
    `Acknowledged writes may be missing: ${change}.\n` +
    `If the leader failed before it applied that change, the previous voters may have acknowledged writes after entry ${plan.last.index}. ` +
    `The logs of ${logs} are present and intact, and ${needed} are needed to be certain.\n${advice}`
  )
}

/** `etcdutl` performs the first step, and the operator the rest. */
function stepsOf({ surveys, cluster }: Recovery): string[] {
  const { dataDir, name, peerUrls, clientUrls, others } = cluster
  const hasWalDir = surveys.some(({ paths }) => paths.wal !== dataPaths(paths.dataDir).wal)
  const walStep = `\n   Give it an empty WAL directory first, and move the files of ${dataPaths(dataDir).wal} there.`
  const steps = [
    `Create ${dataDir}, a new cluster with ${name} as its only voter. Its revision is bumped, so that clients notice the recovery.`,
    `Start ${name} with its usual flags, but with --data-dir=${shellWord(dataDir)} ${identityFlags(name, peerUrls)}` +
      (hasWalDir ? walStep : ''),
  ]
  if (others.length === 0) return steps
  const names = new Intl.ListFormat('en').format(others.map(nameOf))
  const [endpoint] = clientUrls
  const etcdctl = endpoint === undefined ? 'etcdctl' : `etcdctl --endpoints=${shellWord(endpoint)}`
  return [
    ...steps,
    // With their old WALs, they would rebuild their databases and resume the old cluster.
    `Start ${names} with their usual flags, but with empty data and WAL directories and with\n` +
      `     --become-voter --initial-cluster-state=existing --initial-cluster=${shellWord(initialCluster(cluster))}\n` +
      others
        .map((other) => `   and ${nameOf(other)} with ${identityFlags(nameOf(other), other.peerUrls)}\n`)
        .join('') +
      `   They join as learners and are promoted once they have caught up. etcd has no --become-voter; for its members, run\n` +
      `     ${etcdctl} member promote --all` +
      (others.length > 1
        ? `\n   From 3.6 on, etcd members need --max-learners=${others.length} until then.`
        : ''),
  ]
}

/** A member with a data directory starts without these flags, so its usual command line may lack them. */
function identityFlags(name: string, peerUrls: readonly string[]): string {
  return `--name=${shellWord(name)} --initial-advertise-peer-urls=${shellWord(peerUrls.join(','))}`
}

function nameOf({ id, name }: Member): string {
  return name || hexId(id)
}

function initialCluster({ name, peerUrls, others }: NewCluster): string {
  const members = [{ name, peerUrls }, ...others.map((other) => ({ ...other, name: nameOf(other) }))]
  return members.flatMap((member) => member.peerUrls.map((url) => `${member.name}=${url}`)).join(',')
}

function recordOf(recovery: Recovery): object {
  const { surveys, plan, cluster } = recovery
  const directories = surveys.map(({ paths, log, database, faults }) => ({
    dataDir: paths.dataDir,
    memberID: log && hexId(log.memberId),
    clusterID: log && hexId(log.clusterId),
    raftTerm: log?.last.term,
    raftIndex: log?.last.index,
    raftAppliedIndex: database?.applied.index,
    revision: database?.revision,
    members: database?.members.map(({ id, name, peerUrls, isLearner }) => {
      return { ID: hexId(id), name, peerURLs: peerUrls, isLearner }
    }),
    faults,
  }))
  const { from, log, database, last } = plan
  return {
    directories,
    mostAdvanced: from.paths.dataDir,
    log: log?.paths.dataDir,
    database: database?.paths.dataDir,
    raftTerm: last.term,
    raftIndex: last.index,
    mayMissWrites: mayMissWrites(plan),
    unusedLog: plan.certainty.unused?.paths.dataDir,
    newCluster: { ...cluster, others: cluster.others.map(nameOf) },
    steps: stepsOf(recovery),
  }
}

function fieldsOf(recovery: Recovery): string {
  const { surveys, plan, cluster } = recovery
  const names = ['DataDir', 'MemberID', 'RaftTerm', 'RaftIndex', 'RaftAppliedIndex', 'Revision', 'Members']
  const directories = surveys.map((survey) => {
    const facts = factsOf(survey).map((fact, i) => fieldLine(names[i]!, fact))
    return [...facts, ...survey.faults.map((fault) => fieldLine('Fault', fault)), '\n'].join('')
  })
  return [
    ...directories,
    fieldLine('MostAdvanced', plan.from.paths.dataDir),
    fieldLine('MayMissWrites', mayMissWrites(plan)),
    fieldLine('NewDataDir', cluster.dataDir),
    ...stepsOf(recovery).map((step) => fieldLine('Step', step)),
  ].join('')
}
