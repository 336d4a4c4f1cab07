import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import { hexId, parseHexId } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { type Listed, describe, hasListed, listedIn } from '../../storage/bootstrap/identity.ts'
import {
  FOUNDING_HEADER,
  NAME_HEADER,
  OFFER_HEADER,
  PROCESS_HEADER,
  SETTINGS_HEADER,
  type Sighting,
  isRunning,
  look,
} from '../../storage/bootstrap/survey.ts'
import { type InitialCluster, type ServerConfig, formatInitialCluster } from '../../common/config/index.ts'
import { sendError } from '../../api/http/responses.ts'
import { TO_HEADER } from '../../consensus/membership/peer-http.ts'
import { digestOf } from '../../consensus/membership/wanted.ts'
import { PAUSE_MAX_MS } from '../../transport/peer/backoff.ts'
import { headerOf } from '../../transport/peer/compatibility.ts'
import { WANTED_HEADER, tokenDigestOf } from '../../transport/peer/endpoints.ts'
import type { AutoPorts } from './auto-ports.ts'
import { MembershipClient } from './membership-client.ts'

export const NOT_JOINED = 'this member has not joined a cluster yet; its log says why'

/**
 * An empty member listens for this long before it offers to found a cluster. A running member dials each missing peer
 * at least once in that time, so an earlier offer could found a second cluster beside one that still has the data.
 */
const LISTEN_MS = 1.5 * PAUSE_MAX_MS
/**
 * After a dial, this member assumes for this long that a cluster exists, so that it does not found a second one while
 * the dialler restarts. The assumption expires because the URL may have been reused, and a stray dial must not block
 * founding forever.
 */
const DIAL_MS = 10_000
const DIALLERS_MAX = 16
const RETRY_MS = 100
const RETRY_MS_MAX = 1000
/** The same reason is logged again after this long. */
const REPEAT_MS = 30_000

/** What each member of `--initial-cluster` has responded, by name. */
export type Survey = ReadonlyMap<string, Sighting>

/** A dial from a member that is not listed. */
interface Dial {
  readonly clusterId: string
  /** Whether it named this member's own URL. Otherwise a stale DNS record may have led it here. */
  readonly isAddressed: boolean
}

/** A member that has no identity yet: what it tells its peers, and what it learns from them. */
export class Newcomer {
  readonly name: string
  readonly ports: AutoPorts
  readonly listed: Listed
  readonly settings: string
  /** The id that it has in a cluster that it helps to found. Undefined if it has had data before. */
  readonly foundingId: bigint | undefined
  readonly membership: MembershipClient
  readonly #tokenDigest: string | undefined
  readonly #replacedId: bigint | undefined
  readonly #process: string
  readonly #listensUntilMs: number
  /** Whether the latest survey has found a running member, whose cluster it may be about to enter. */
  #isEntering = false
  #foundingRequests = 0
  #dialledMs = -Infinity
  /** By the peer URL of the member that dialled, until that has shown whether it is of this member's cluster. */
  readonly #dials = new Map<string, Dial>()
  /** The ids of the other clusters that have dialled it. */
  readonly #foreignIds = new Set<string>()
  /** Whether its cluster, when last seen, had members that are not listed. A founder would not ask those. */
  #knowsUnlisted = false

  constructor(config: ServerConfig, listed: InitialCluster, ports: AutoPorts, foundingId?: bigint) {
    this.name = config.name
    this.ports = ports
    this.listed = listedIn(config)
    const restore = config.restoreFrom && ` ${config.restoreFrom} ${config.replaceCluster}`
    this.settings = digestOf(`${formatInitialCluster(listed)} ${config.initialClusterToken}${restore}`)
    this.foundingId = foundingId
    this.#tokenDigest = tokenDigestOf(config)
    this.#replacedId = config.replaceCluster
    this.membership = new MembershipClient(config, ports)
    this.#process = Buffer.from(ports.random.bytes(8)).toString('hex')
    this.#listensUntilMs = ports.clock.monotonicMs() + LISTEN_MS
  }

  get peerUrls(): readonly string[] {
    return this.listed.get(this.name)!
  }

  /** Whether a cluster may exist even if all listed members are empty. It then does not help to found another. */
  get knowsCluster(): boolean {
    const isDialled = this.ports.clock.monotonicMs() - this.#dialledMs < DIAL_MS
    return this.foundingId === undefined || this.#knowsUnlisted || isDialled || this.#dials.size > 0
  }

  isSelf(sighting: Sighting): boolean {
    return sighting.state === 'waiting' && sighting.process === this.#process
  }

  /** Whether all listed members are up, have no cluster, and have the flags of this one. */
  areAllWaiting(survey: Survey): boolean {
    return [...survey.values()].every((each) => each.state === 'waiting' && each.settings === this.settings)
  }

  handlePeerRequest({ headers }: IncomingMessage, response: ServerResponse): true {
    const id = hexId(this.foundingId ?? 0n)
    // A member, which need not be listed, expects an earlier identity at this URL.
    if ((headers[TO_HEADER] ?? id) !== id) this.#dialled(headers)
    if (FOUNDING_HEADER in headers) this.#foundingRequests++
    const hasListened = this.ports.clock.monotonicMs() >= this.#listensUntilMs
    if (hasListened && !this.knowsCluster && !this.#isEntering) response.setHeader(OFFER_HEADER, id)
    response.setHeader(PROCESS_HEADER, this.#process)
    response.setHeader(SETTINGS_HEADER, this.settings)
    response.setHeader(NAME_HEADER, digestOf(this.name))
    sendError(response, 503, NOT_JOINED)
    return true
  }

  #dialled(headers: IncomingHttpHeaders): void {
    const clusterId = headerOf(headers, 'x-etcd-cluster-id')
    if (clusterId === '' || this.#foreignIds.has(clusterId)) return
    this.#dialledMs = this.ports.clock.monotonicMs()
    const [url = ''] = headerOf(headers, 'x-peerurls').split(',')
    const isListed = [...this.listed.values()].flat().includes(url)
    // The data of a cluster that is to be replaced does not count once its members have stopped.
    if (isListed || parseHexId(clusterId) === this.#replacedId) return
    if (!/^\w+:\/\/[^/?#]+$/.test(url) || this.#dials.size === DIALLERS_MAX) return
    const isAddressed = this.peerUrls.some((own) => own.endsWith(`//${headers.host}`))
    if (isAddressed || !this.#dials.has(url)) this.#dials.set(url, { clusterId, isAddressed })
  }

  /** Asks all listed members. @throws Error if its own URLs do not lead to this process */
  async survey(isFounding = false): Promise<Survey> {
    await Promise.all([...this.#dials].map(([url, dial]) => this.#askDialler(url, dial)))
    const foundingRequests = this.#foundingRequests
    const headers = { [WANTED_HEADER]: digestOf(this.name), ...(isFounding && { [FOUNDING_HEADER]: 'true' }) }
    const ask = async ([name, urls]: [string, readonly string[]]): Promise<[string, Sighting]> => [
      name,
      await this.#verified(name, await look(this.ports.peerHttp, urls, headers)),
    ]
    const survey = new Map(await Promise.all([...this.listed].map(ask)))
    // It has promised the founder that it is in no cluster, so it must not enter one that it saw before that.
    if (!isFounding && foundingRequests !== this.#foundingRequests) return this.survey()
    const members = [...survey.values()].filter(isRunning).flatMap((running) => running.members)
    this.#isEntering = members.length > 0
    if (this.#isEntering)
      this.#knowsUnlisted = members.some(({ name }) => name !== '' && !this.listed.has(name))
    const own = survey.get(this.name)!
    if (this.isSelf(own)) return survey
    const problem = own.state === 'unknown' ? `cannot be reached (${own.error})` : 'leads to another process'
    throw new Error(`this member's own peer URL, ${this.peerUrls.join()}, ${problem}`)
  }

  /** A peer of our cluster that dialled us has data, even if it is down now. So we must not create a new cluster. */
  async #askDialler(url: string, dial: Dial): Promise<void> {
    if (!this.#knowsUnlisted && !this.#isEntering) {
      const sighting = await look(this.ports.peerHttp, [url])
      if (
        isRunning(sighting) &&
        hexId(sighting.clusterId) === dial.clusterId &&
        sighting.members.length > 0
      ) {
        if (isRunning(await this.#verified('', sighting))) this.#knowsUnlisted = true
        else if (this.#foreignIds.size < DIALLERS_MAX) this.#foreignIds.add(dial.clusterId)
      } else if (this.#dials.get(url)?.isAddressed === true) return
    }
    this.#dials.delete(url)
  }

  /** A response from anybody but the listed member, or its cluster, counts as none. */
  async #verified(name: string, sighting: Sighting): Promise<Sighting> {
    const unknown = (other: string): Sighting => ({ state: 'unknown', error: `its URL leads to ${other}` })
    if (sighting.state === 'unknown') return sighting
    if (sighting.state === 'waiting')
      return differ(sighting.nameDigest, digestOf(name)) ? unknown('a member with another name') : sighting
    const { clusterId, members, tokenDigest } = sighting
    const cluster = `the cluster ${hexId(clusterId)}`
    if (members.length === 0) return unknown(`a member that is still joining ${cluster}`)
    if (differ(tokenDigest, this.#tokenDigest))
      return unknown(`${cluster}, with another --initial-cluster-token`)
    if (await hasListed(members, this.listed)) return sighting
    return unknown(`${cluster}, none of whose members is in --initial-cluster: ${describe(members)}`)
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
          const silent = [...this.#dials].flatMap(([url, { isAddressed }]) =>
            isAddressed
              ? `; ${url} has dialled this member: start it with its data, or restart this one if that is lost`
              : [],
          )
          const reason = messageOf(error) + silent.join('')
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

/** etcd sends neither digest. */
function differ(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other
}
