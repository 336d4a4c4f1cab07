import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { callErrorText } from '../../connection/call-error.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'
import { display } from '../../output/display.ts'
import { fieldLine, headerFields } from '../../output/fields.ts'
import { messageJson, textJson } from '../../output/json.ts'
import { humanSize } from '../../output/size.ts'
import type { Style } from '../../output/style.ts'
import { openSession } from '../../connection/session.ts'
import { memberEndpoints, warnOfOtherMember } from './member-endpoints.ts'

export const status: Command = {
  name: 'status',
  use: 'status',
  short: 'Shows the status of each endpoint',
  long: [
    'For each endpoint, prints its address, member ID, version, database size, whether it is the leader or a',
    'learner, its Raft term, index and applied index, and its errors. Then come its storage version, the size in use,',
    'the percentage not in use, the quota, the target version of a downgrade, and whether a downgrade is enabled.',
  ].join('\n'),
  run,
}

interface Status {
  readonly endpoint: string
  readonly response: etcdserverpb.StatusResponse
}

/** Scripts cut these by position, so the columns of etcdctl 3.4 come first. Later releases put theirs in between. */
const HEADINGS = [
  'endpoint',
  'ID',
  'version',
  'db size',
  'is leader',
  'is learner',
  'raft term',
  'raft index',
  'raft applied index',
  'errors',
  'storage version',
  'in use',
  'percentage not in use',
  'quota',
  'downgrade target version',
  'downgrade enabled',
]

async function run(invocation: Invocation): Promise<void> {
  const { flags, io } = invocation
  const session = await openSession(invocation)
  const endpoints = await memberEndpoints(session, flags)
  const client = await session.connect()
  const results: Status[] = []
  const failures: unknown[] = []
  for (const target of endpoints) {
    const { endpoint } = target
    try {
      const response = await client.maintenance.status(endpoint, session)
      warnOfOtherMember(io, target, response.header)
      results.push({ endpoint, response })
    } catch (error) {
      failures.push(error)
      io.err(`Failed to get the status of endpoint ${endpoint} (${callErrorText(error)})\n`)
    }
  }
  const { statusColumns } = session.style
  const rows = results.map(row).map(statusColumns)
  display(io, session.format, {
    simple: () => rows.map((cells) => `${cells.join(', ')}\n`).join(''),
    table: () => session.style.table(statusColumns(HEADINGS), rows),
    json: () =>
      results.length === 0
        ? `${session.style.noEndpointsJson}\n`
        : `[${results.map(statusJson).join(',')}]\n`,
    fields: () => results.map((result) => statusFields(result, session.style)).join(''),
  })
  if (failures.length > 0) throw new ExitError(ExitCode.Error, '', { cause: new AggregateError(failures) })
}

function row({ endpoint, response }: Status): string[] {
  const { header, dbSize, dbSizeInUse, downgradeInfo } = response
  return [
    endpoint,
    (header?.memberId ?? 0n).toString(16),
    response.version,
    humanSize(dbSize),
    String(response.leader === header?.memberId),
    String(response.isLearner),
    String(response.raftTerm),
    String(response.raftIndex),
    String(response.raftAppliedIndex),
    response.errors.join(', '),
    response.storageVersion,
    humanSize(dbSizeInUse),
    `${dbSize === 0 ? 0 : 100 - Math.floor((dbSizeInUse * 100) / dbSize)}%`,
    humanSize(response.dbSizeQuota),
    downgradeInfo?.targetVersion ?? '',
    String(downgradeInfo?.enabled ?? false),
  ]
}

function statusJson({ endpoint, response }: Status): string {
  return `{"Endpoint":${textJson(endpoint)},"Status":${messageJson(etcdserverpb.StatusResponse, response)}}`
}

function statusFields({ endpoint, response }: Status, style: Style): string {
  return [
    headerFields(response.header, style),
    fieldLine('Version', response.version),
    fieldLine('StorageVersion', response.storageVersion),
    fieldLine('DBSize', response.dbSize),
    fieldLine('DBSizeInUse', response.dbSizeInUse),
    fieldLine('DBSizeQuota', response.dbSizeQuota),
    fieldLine('Leader', response.leader),
    fieldLine('IsLearner', response.isLearner),
    fieldLine('RaftIndex', response.raftIndex),
    fieldLine('RaftAppliedIndex', response.raftAppliedIndex),
    `"Errors" : [${response.errors.join(' ')}]\n`,
    fieldLine('Endpoint', endpoint),
    fieldLine('DowngradeTargetVersion', response.downgradeInfo?.targetVersion ?? ''),
    fieldLine('DowngradeEnabled', response.downgradeInfo?.enabled ?? false),
    '\n',
  ].join('')
}
