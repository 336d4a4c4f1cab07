/** Flags, timeouts and helpers for fault-injection tests on clusters. */
import { etcdserverpb } from '@etcd-ts/api'
import {
  type CallOptions,
  type ClusterMember,
  type ClusterOptions,
  ClusterProcess,
  GrpcError,
  type Scope,
  type ServerProgram,
  type UnaryMethod,
  eventually,
  ourServer,
} from '@etcd-ts/testkit'

/** Whether the server under test is ours. Other servers are used to validate the tests themselves. */
export const isOurs = ourServer().title === 'etcd-ts'

const UNAVAILABLE = 14

/** A timeout that allows for two or three elections on a busy machine. */
export const SOON_MS = 120_000
/** A timeout for a member that is far behind to catch up. */
export const CATCH_UP_MS = 120_000

/**
 * Flags for every member. The log is compacted often, so that a returning member needs a snapshot. Pre-vote keeps a
 * single member from disrupting the leader. The membership may change before members have been connected for five
 * seconds.
 */
export function faultFlags(program: ServerProgram): string[] {
  const flags = ['--snapshot-count=100', '--pre-vote=true', '--strict-reconfig-check=false']
  return program.title === 'etcd-ts' ? [...flags, '--snapshot-catchup-entries=50'] : flags
}

/** Starts a cluster of the server under test. */
export function startCluster(scope: Scope, options: ClusterOptions = {}): Promise<ClusterProcess> {
  return ClusterProcess.start(scope, { flags: faultFlags, ...options })
}

/**
 * Starts a cluster with a long election timeout. It is grown from one member, because the first election among
 * several would take that long.
 */
export async function startPatientCluster(
  scope: Scope,
  electionMs: number,
  options: ClusterOptions = {},
): Promise<ClusterProcess> {
  const flags = (program: ServerProgram): string[] => [
    ...faultFlags(program),
    `--election-timeout=${electionMs}`,
  ]
  const cluster = await startCluster(scope, { ...options, size: 1, flags })
  await cluster.join()
  await cluster.join()
  return cluster
}

/**
 * The error with which a member rejects a request.
 * @throws if the request succeeds
 */
export async function refusal<Request, RequestInit, Response, ResponseInit>(
  member: ClusterMember,
  method: UnaryMethod<Request, RequestInit, Response, ResponseInit>,
  request: RequestInit,
  options: CallOptions = {},
): Promise<GrpcError> {
  try {
    await member.grpc.call(method, request, options)
  } catch (error) {
    if (error instanceof GrpcError) return error
    throw error
  }
  throw new Error(`${member.name} answered ${method.path}`)
}

/** The error with which the leader rejects a request. Requests that are lost in an election are retried. */
export function refusalOfLeader<Request, RequestInit, Response, ResponseInit>(
  cluster: ClusterProcess,
  method: UnaryMethod<Request, RequestInit, Response, ResponseInit>,
  request: RequestInit,
): Promise<GrpcError> {
  return eventually(`a refusal of ${method.path}`, SOON_MS, async () => {
    const error = await refusal(await cluster.leader(), method, request)
    return error.code === UNAVAILABLE || error.text === 'etcdserver: not leader' ? undefined : error
  })
}

/** The member list as one member reports it. */
export async function memberListOf(member: ClusterMember): Promise<etcdserverpb.Member[]> {
  const { members } = await member.grpc.call(etcdserverpb.ClusterService.MemberList, {})
  return members
}

export function others(
  members: readonly ClusterMember[],
  ...some: readonly ClusterMember[]
): ClusterMember[] {
  return members.filter((member) => !some.includes(member))
}

/**
 * Checks the votes that our server logs with `--log-level=debug`.
 * @throws if the member voted for two candidates in one term
 */
export function assertVotesOnce(member: ClusterMember): void {
  const votes = new Map<string, string>()
  for (const line of member.server.log.lines) {
    const [, candidate, term] = /cast MsgVote for ([0-9a-f]+) .*at term (\d+)/.exec(line) ?? []
    if (candidate === undefined || term === undefined) continue
    const other = votes.get(term) ?? candidate
    if (other !== candidate)
      throw new Error(`${member.name} voted for ${other} and ${candidate} in term ${term}`)
    votes.set(term, candidate)
  }
}
