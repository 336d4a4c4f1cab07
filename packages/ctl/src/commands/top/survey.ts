import { setTimeout as sleep } from 'node:timers/promises'
import { ApiError, type etcdserverpb, type etcdts, hexId } from '@etcd-ts/api'
import { type Client, RpcError } from '@etcd-ts/client'
import { mergeActivity } from '@etcd-ts/client/diagnostics'
import { printable } from '@etcd-ts/platform/terminal'
import { callErrorText } from '../../connection/call-error.ts'

/** A member without figures. */
export interface MissingMember {
  readonly memberId: bigint | undefined
  readonly name: string
  /** Printable. */
  readonly problem: string
  /** Set if a request failed. */
  readonly error: unknown
}

export interface Snapshot extends ReturnType<typeof mergeActivity> {
  readonly missing: readonly MissingMember[]
  /** The lowest threshold for slow requests among the members. */
  readonly slowMs: number
}

type Outcome =
  | { readonly memberId: bigint | undefined; readonly response: etcdts.ActivityResponse }
  | MissingMember

const UNIMPLEMENTED = 12
/** How long a member's advertised URLs wait for the given endpoints, which may be the only way to reach it. */
const HEAD_START_MS = 250

/** Asks all members of a cluster for their activity. */
export class Survey {
  readonly #client: Client
  readonly #timeoutMs: number
  /** Kept for when the given endpoints go down. */
  #members: readonly etcdserverpb.Member[] = []

  constructor(client: Client, timeoutMs: number) {
    this.#client = client
    this.#timeoutMs = timeoutMs
  }

  /** Never rejects. */
  async take(): Promise<Snapshot> {
    const given = this.#client.endpoints.map((endpoint) => this.#ask(endpoint))
    const headStart = Promise.race([Promise.all(given), sleep(HEAD_START_MS)])
    const listing = this.#client.cluster.memberList({}, { timeoutMs: this.#timeoutMs }).then(
      // A gRPC proxy lists itself, without an ID. Only the given endpoints are asked then.
      ({ members }) => void (this.#members = members.filter(({ ID }) => ID !== 0n)),
      () => undefined, // The rows of the endpoints show why.
    )
    await (this.#members.length === 0 ? listing : Promise.race([listing, headStart]))
    const members = this.#members.toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
    const outcomes = await Promise.all(
      members.length === 0 ? given : members.map((member) => this.#find(member, given, headStart)),
    )
    const distinct = [...new Map(outcomes.map((one, at) => [one.memberId ?? at, one])).values()]
    const responses = distinct.flatMap((outcome) => ('response' in outcome ? outcome.response : []))
    return {
      ...mergeActivity(responses),
      missing: distinct.flatMap((outcome) => ('response' in outcome ? [] : outcome)),
      slowMs: Math.min(...responses.map(({ slowMs }) => slowMs)),
    }
  }

  /** The first response of `member`, at a given endpoint or else at one of its own. */
  async #find(
    { ID, name, clientURLs }: etcdserverpb.Member,
    given: readonly Promise<Outcome>[],
    headStart: Promise<unknown>,
  ): Promise<Outcome> {
    const firstOwn = (outcomes: readonly Promise<Outcome>[]): Promise<Outcome | undefined> =>
      Promise.any(
        outcomes.map(async (asked) => {
          const outcome = await asked
          if (outcome.memberId !== ID) throw new Error('another member, or none')
          return outcome
        }),
      ).catch(() => undefined)
    // The extra delay lets a given endpoint that has just responded win the race.
    const early = await Promise.race([firstOwn(given), headStart.then(() => sleep(0, undefined))])
    const own = early === undefined ? clientURLs.map((url) => this.#ask(url)) : []
    const outcome = early ?? (await firstOwn([...given, ...own]))
    const member = { memberId: ID, name: printable(name) || hexId(ID) }
    if (outcome !== undefined) return { ...outcome, ...member }
    const failed = await own[0]
    if (failed === undefined) return { ...member, problem: 'has not started yet', error: undefined }
    if ('problem' in failed && failed.memberId === undefined) return { ...failed, ...member }
    return { ...member, problem: `another member responds at ${printable(clientURLs[0]!)}`, error: undefined }
  }

  async #ask(endpoint: string): Promise<Outcome> {
    const options = { timeoutMs: this.#timeoutMs }
    const name = printable(endpoint)
    try {
      try {
        const response = await this.#client.diagnostics.activity(endpoint, options)
        return { memberId: response.header?.memberId, response }
      } catch (error) {
        if (!(error instanceof RpcError && error.code === UNIMPLEMENTED)) throw error
      }
      const { header, version } = await this.#client.maintenance.status(endpoint, options)
      const problem = `is up, but reports no activity (etcd ${printable(version)})`
      return { memberId: header?.memberId, name, problem, error: undefined }
    } catch (error) {
      const isTimeout = error instanceof ApiError && error.reason === 'contextDeadlineExceeded'
      const problem = isTimeout ? `no response from ${name}` : printable(callErrorText(error))
      return { memberId: undefined, name, problem, error }
    }
  }
}
