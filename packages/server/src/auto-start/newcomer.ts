import { createHash } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { hexId } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { type InitialCluster, type ServerConfig, formatInitialCluster } from '../config/index.ts'
import { sendError } from '../http/responses.ts'
import { PAUSE_MAX_MS } from '../peer/backoff.ts'
import type { AutoPorts } from './auto-ports.ts'
import { MembershipClient } from './membership-client.ts'
import {
  FOUNDING_HEADER,
  OFFER_HEADER,
  PROCESS_HEADER,
  SETTINGS_HEADER,
  type Sighting,
  look,
} from './survey.ts'

export const NOT_JOINED = 'this member has not joined a cluster yet; its log says why'

/** A running member dials each peer that it misses at least once in this time. */
const LISTEN_MS = 1.5 * PAUSE_MAX_MS
const RETRY_MS = 100
const RETRY_MS_MAX = 1000
/** The same reason is logged again after this long. */
const REPEAT_MS = 30_000

/** What each member of `--initial-cluster` has responded, by name. */
export type Survey = ReadonlyMap<string, Sighting>

/** A member that has no identity yet: what it tells its peers, and what it learns from them. */
export class Newcomer {
  readonly name: string
  readonly ports: AutoPorts
  /** The peer URLs in `--initial-cluster`, by name. */
  readonly listed: ReadonlyMap<string, readonly string[]>
  readonly settings: string
  /** The id that it has in a cluster that it helps to found. Undefined if it has had data before. */
  readonly foundingId: bigint | undefined
  readonly membership: MembershipClient
  /** Whether there is a cluster that was founded without it. It then never helps to found another. */
  knowsCluster: boolean
  readonly #process: string
  readonly #listensUntilMs: number
  /** Whether the latest survey has found a running member, whose cluster it may be about to enter. */
  #isEntering = false
  #foundingRequests = 0

  constructor(config: ServerConfig, listed: InitialCluster, ports: AutoPorts, foundingId?: bigint) {
    this.name = config.name
    this.ports = ports
    this.listed = new Map([...listed].map(([name, urls]) => [name, urls.map(({ text }) => text)]))
    const settings = `${formatInitialCluster(listed)} ${config.initialClusterToken}`
    this.settings = createHash('sha256').update(settings).digest('hex')
    this.foundingId = foundingId
    this.knowsCluster = foundingId === undefined
    this.membership = new MembershipClient(config, ports)
    this.#process = Buffer.from(ports.random.bytes(8)).toString('hex')
    this.#listensUntilMs = ports.clock.monotonicMs() + LISTEN_MS
  }

  get peerUrls(): readonly string[] {
    return this.listed.get(this.name)!
  }

  isSelf(sighting: Sighting): boolean {
    return sighting.state === 'waiting' && sighting.process === this.#process
  }

  handlePeerRequest({ headers }: IncomingMessage, response: ServerResponse): true {
    const id = hexId(this.foundingId ?? 0n)
    // A member, which need not be listed, expects an earlier identity at this URL.
    if ((headers['x-raft-to'] ?? id) !== id) this.knowsCluster = true
    if (FOUNDING_HEADER in headers) this.#foundingRequests++
    const hasListened = this.ports.clock.monotonicMs() >= this.#listensUntilMs
    if (hasListened && !this.knowsCluster && !this.#isEntering) response.setHeader(OFFER_HEADER, id)
    response.setHeader(PROCESS_HEADER, this.#process)
    response.setHeader(SETTINGS_HEADER, this.settings)
    sendError(response, 503, NOT_JOINED)
    return true
  }

  /** Asks all listed members. @throws Error if its own URLs do not lead to this process */
  async survey(isFounding = false): Promise<Survey> {
    const foundingRequests = this.#foundingRequests
    const ask = async ([name, urls]: [string, readonly string[]]): Promise<[string, Sighting]> => [
      name,
      await look(this.ports.peerHttp, urls, isFounding),
    ]
    const survey = new Map(await Promise.all([...this.listed].map(ask)))
    // It has promised the founder that it is in no cluster, so it must not enter one that it saw before that.
    if (!isFounding && foundingRequests !== this.#foundingRequests) return this.survey()
    this.#isEntering = [...survey.values()].some(({ state }) => state === 'running')
    const own = survey.get(this.name)!
    if (this.isSelf(own)) return survey
    const problem = own.state === 'unknown' ? `cannot be reached (${own.error})` : 'leads to another process'
    throw new Error(`this member's own peer URL, ${this.peerUrls.join()}, ${problem}`)
  }

  /**
   * Serves the peer URLs, and repeats `attempt` until it resolves. Its errors are logged as the reason for waiting.
   *
   * @throws the reason of `stopSignal`
   */
  async until<Result>(attempt: (survey: Survey) => Promise<Result>): Promise<Result> {
    const { clock, logger, stopSignal } = this.ports
    this.ports.servePeers((request, response) => this.handlePeerRequest(request, response))
    try {
      for (let repeats = 0, previous = '', loggedMs = 0; ;) {
        stopSignal.throwIfAborted()
        try {
          const result = await attempt(await this.survey())
          // It is no longer empty, so it must not say so while it writes its log.
          this.ports.servePeers(() => false)
          return result
        } catch (error) {
          const reason = messageOf(error)
          this.ports.reportWait(reason)
          repeats = reason === previous ? repeats + 1 : 0
          previous = reason
          if (repeats === 0 || clock.monotonicMs() >= loggedMs + REPEAT_MS) {
            logger.warn('waiting to join or found the cluster', { reason })
            loggedMs = clock.monotonicMs()
          }
        }
        await clock.sleep(Math.min(RETRY_MS * (repeats + 1), RETRY_MS_MAX), stopSignal)
      }
    } finally {
      this.membership.close()
    }
  }
}
