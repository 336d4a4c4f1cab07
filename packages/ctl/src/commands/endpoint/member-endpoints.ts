import { type etcdserverpb, hexId } from '@etcd-ts/api'
import type { FlagSet } from '../../cli/flags.ts'
import { callErrorText } from '../../connection/call-error.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'
import type { Session } from '../../connection/session.ts'
import type { Io } from '../../process/io.ts'

export interface MemberEndpoint {
  readonly endpoint: string
  /** The member that advertises it. A URL such as `http://0.0.0.0:2379` may lead to another one. */
  readonly memberId?: bigint
}

/** The endpoints of the flags or, with `--cluster`, the client URLs of all members. @throws ExitError */
export async function memberEndpoints(session: Session, flags: FlagSet): Promise<readonly MemberEndpoint[]> {
  if (!flags.bool('cluster')) return session.endpoints.map((endpoint) => ({ endpoint }))
  const client = await session.connect()
  try {
    const { members } = await client.cluster.memberList({}, session)
    // A gRPC proxy lists itself without an ID, and any member may respond through it.
    return members.flatMap(({ ID, clientURLs }) =>
      clientURLs.map((endpoint) => (ID === 0n ? { endpoint } : { endpoint, memberId: ID })),
    )
  } catch (error) {
    const text = `failed to fetch endpoints from etcd cluster member list: ${callErrorText(error)}`
    throw new ExitError(ExitCode.Error, text, { cause: error })
  }
}

/** Describes the mismatch if `header` is from another member than the one that advertises the endpoint. */
export function otherMemberText(
  { memberId }: MemberEndpoint,
  header: etcdserverpb.ResponseHeader | undefined,
): string | undefined {
  if (memberId === undefined || !header?.memberId || header.memberId === memberId) return undefined
  return `reached member ${hexId(header.memberId)} instead of ${hexId(memberId)}`
}

/** The members for which a command is meant, but has only reached others, as at a URL that several advertise. */
export class MissedMembers {
  readonly #meant = new Set<bigint>()
  readonly #reached = new Set<bigint>()

  note({ memberId }: MemberEndpoint, header: etcdserverpb.ResponseHeader | undefined): void {
    if (memberId === undefined) return
    this.#meant.add(memberId)
    this.#reached.add(header?.memberId || memberId)
  }

  /** @throws ExitError if there are any */
  check(): void {
    const missed = [...this.#meant.difference(this.#reached)].map((id) => hexId(id))
    if (missed.length === 0) return
    const text = `did not reach member ${missed.join(', ')}; pass the URL of each member in --endpoints, without --cluster`
    throw new ExitError(ExitCode.Error, text)
  }
}

export function warnOfOtherMember(
  io: Io,
  target: MemberEndpoint,
  header: etcdserverpb.ResponseHeader | undefined,
): void {
  const text = otherMemberText(target, header)
  if (text !== undefined) io.err(`Warning: ${target.endpoint} ${text}; check --advertise-client-urls\n`)
}
