import { ApiError, etcdserverpb, formatDuration, hexId } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { isDisconnected } from '../../connection/active-peers.ts'
import { callErrorText } from '../../connection/call-error.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'
import type { Io } from '../../process/io.ts'
import { display } from '../../output/display.ts'
import { fieldLine } from '../../output/fields.ts'
import { textJson } from '../../output/json.ts'
import { openSession, type Session } from '../../connection/session.ts'
import {
  type MemberEndpoint,
  memberEndpoints,
  otherMemberText,
  warnOfOtherMember,
} from './member-endpoints.ts'

/** The key that the health check reads. It need not exist. */
const PROBE = Buffer.from('health')

const { NOSPACE, CORRUPT } = etcdserverpb.AlarmType
const ALARM_NAMES: Readonly<Record<number, string>> = { [NOSPACE]: 'NOSPACE', [CORRUPT]: 'CORRUPT' }

export const health: Command = {
  name: 'health',
  use: 'health',
  short: 'Checks whether each endpoint is healthy',
  notes:
    'An endpoint is healthy if it serves a linearizable read and no alarm is active. Healthy endpoints are reported on\n' +
    'standard output and the others on standard error. Exits with 1 unless all are healthy.',
  run,
}

interface Health extends MemberEndpoint {
  readonly header?: etcdserverpb.ResponseHeader | undefined
  readonly healthy: boolean
  readonly took: string
  readonly error: string
  readonly cause: unknown
}

async function run(invocation: Invocation): Promise<void> {
  const { flags, io } = invocation
  const session = await openSession(invocation)
  const endpoints = await memberEndpoints(session, flags)
  // Results are listed in the order in which they arrive.
  const probes: Health[] = []
  await Promise.all(
    endpoints.map(async (endpoint) => {
      probes.push(await probe(session, endpoint))
    }),
  )
  const results = await Promise.all(probes.map((result) => checkResponder(session, io, result, probes)))
  display(io, session.format, {
    simple: () => reportLines(io, results),
    json: () => `[${results.map(healthJson).join(',')}]\n`,
    fields: () => results.map(healthFields).join(''),
    table: () =>
      session.style.table(
        ['endpoint', 'health', 'took', 'error'],
        results.map(({ endpoint, healthy, took, error }) => [endpoint, String(healthy), took, error]),
      ),
  })
  if (results.every(({ healthy }) => healthy)) return
  const cause = new AggregateError(results.map((result) => result.cause))
  throw new ExitError(ExitCode.Error, 'unhealthy cluster', { cause })
}

/** If another member has responded at a member's URL, its result counts for both, unless they are disconnected. */
async function checkResponder(
  session: Session,
  io: Io,
  result: Health,
  all: readonly Health[],
): Promise<Health> {
  const mismatch = otherMemberText(result, result.header)
  // A load balancer's URL next to the member's own is no fault.
  if (mismatch === undefined || all.some(({ header }) => header?.memberId === result.memberId)) return result
  const { pageFetcher } = await import('../../connection/http-page.ts')
  const metrics = await pageFetcher(session.tls)(result.endpoint, {
    path: '/metrics',
    timeoutMs: session.timeoutMs,
  }).then(
    ({ text }) => text,
    () => '',
  )
  if (isDisconnected(metrics, hexId(result.memberId!)))
    return { ...result, healthy: false, error: `${mismatch}, and the two are not connected` }
  warnOfOtherMember(io, result, result.header)
  return result
}

/** Healthy means no active alarm and a served linearizable read. "Permission denied" counts as served. */
async function probe(session: Session, target: MemberEndpoint): Promise<Health> {
  const { endpoint, memberId } = target
  let started = process.hrtime.bigint()
  const took = (): string => formatDuration(process.hrtime.bigint() - started)
  try {
    const client = await session.connect([endpoint])
    started = process.hrtime.bigint()
    const read = await client.kv.range({ key: PROBE }, session).catch(unlessDenied)
    const readTook = took()
    let header = read?.header
    if (header === undefined && memberId !== undefined)
      header = (await client.cluster.memberList({}, session)).header
    const { alarms = [] } = (await client.maintenance.alarms(session).catch(unlessDenied)) ?? {}
    const names = alarms.map(({ alarm }) => `${ALARM_NAMES[alarm] ?? 'UNKNOWN'} `).join('')
    const cause = alarms.some(({ alarm }) => alarm === NOSPACE) ? new ApiError('noSpace') : undefined
    return {
      ...target,
      header,
      healthy: names === '',
      took: readTook,
      error: names && `Active Alarm(s): ${names}`,
      cause,
    }
  } catch (error) {
    return { endpoint, healthy: false, took: took(), error: callErrorText(error), cause: error }
  }
}

function unlessDenied(error: unknown): undefined {
  if (!(error instanceof ApiError && error.reason === 'permissionDenied')) throw error
}

/** The simple format, which reports unhealthy endpoints on stderr. */
function reportLines(io: Io, results: readonly Health[]): string {
  for (const { endpoint, healthy, took, error } of results) {
    if (healthy) io.out(`${endpoint} is healthy: successfully committed proposal: took = ${took}\n`)
    else io.err(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`)
  }
  return ''
}

function healthJson({ endpoint, healthy, took, error }: Health): string {
  const reason = error === '' ? '' : `,"error":${textJson(error)}`
  return `{"endpoint":${textJson(endpoint)},"health":${healthy},"took":"${took}"${reason}}`
}

function healthFields({ endpoint, healthy, took, error }: Health): string {
  const lines = fieldLine('Endpoint', endpoint) + fieldLine('Health', healthy)
  return `${lines}"Took" : ${took}\n"Error" : ${error}\n\n`
}
