import { ApiError, etcdserverpb, leasepb } from '@etcd-ts/api'
import type { Clock, Scheduler } from '@etcd-ts/platform'
import type { Cluster } from '../membership/cluster.ts'
import type { PeerHttp } from '../membership/peer-http.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import {
  type LeaseLife,
  type LeaderLeases,
  RENEW_PATH,
  type RenewalWaiter,
  TIME_TO_LIVE_PATH,
} from './leader-leases.ts'
import { decodeLife } from './life-message.ts'
import { type LeaderAnswer, RenewalBatches } from './renewal-batches.ts'

export interface LeaseRouterParts {
  readonly leaderLeases: LeaderLeases
  readonly loop: Pick<RaftLoop, 'leader' | 'isLeader' | 'term' | 'deadlineMs'>
  readonly cluster: Cluster
  readonly peerHttp: PeerHttp
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly electionTimeoutMs: number
}

/** A caller that may go away while it waits. */
interface Caller {
  readonly ended: boolean
}

/** The pause between two rounds over the leader's URLs, or two looks for a leader. */
const RETRY_PAUSE_MS = 50
/** The leader answers within this time; afterwards there may be another one. */
const ANSWER_MS = 1000
/** A lease may have very many keys, and the leader names all of them. No message between members is larger. */
const ANSWER_BYTES_MAX = 512 * 1024 * 1024
const headers = { 'Content-Type': 'application/protobuf' }

/** Renews leases and reports their remaining life: asks the leader, whichever member that is. */
export class LeaseRouter {
  readonly #parts: LeaseRouterParts
  readonly #batches: RenewalBatches

  constructor(parts: LeaseRouterParts) {
    this.#parts = parts
    this.#batches = new RenewalBatches({
      loop: parts.loop,
      askLeader: (path, body, deadlineMs) => this.#askLeader(path, body, deadlineMs),
      renewSingly: (leaseId, waiter) => this.#forward(leaseId, waiter),
    })
  }

  /** Renews a lease. The waiter fails with `noLeader`, `timeout`, `notPrimaryLessor`. */
  renew(leaseId: bigint, waiter: RenewalWaiter): void {
    const { loop, leaderLeases } = this.#parts
    if (loop.isLeader)
      leaderLeases.renew(leaseId, new HereFirst(waiter, () => this.#forward(leaseId, waiter)))
    else this.#batches.add(leaseId, waiter)
  }

  /** How long a lease has to live, or undefined when there is no such lease. @throws ApiError as `renew` does */
  timeToLive(request: etcdserverpb.LeaseTimeToLiveRequest, caller: Caller): Promise<LeaseLife | undefined> {
    const { loop, leaderLeases, scheduler } = this.#parts
    const deadlineMs = loop.deadlineMs()
    const body = leasepb.LeaseInternalRequest.encode({ LeaseTimeToLiveRequest: request })
    return this.#ask(caller, deadlineMs, {
      here: () => leaderLeases.timeToLive(request, deadlineMs),
      path: TIME_TO_LIVE_PATH,
      body,
      decode: (answer) => scheduler.run(decodeLife(answer), { priority: 'request' }),
    })
  }

  #forward(leaseId: bigint, waiter: RenewalWaiter): void {
    const body = etcdserverpb.LeaseKeepAliveRequest.encode({ ID: leaseId })
    this.#ask(waiter, waiter.deadlineMs, {
      here: () => renewedHere(this.#parts.leaderLeases, leaseId, waiter),
      path: RENEW_PATH,
      body,
      decode: (answer) => Number(etcdserverpb.LeaseKeepAliveResponse.decode(answer).TTL),
    }).then(
      (ttl) => waiter.renewed(ttl ?? 0),
      (error: unknown) => waiter.failed(error),
    )
  }

  /** Asks the leader until it answers, the time is up or the caller has gone. @returns undefined for no such lease */
  async #ask<Answer>(
    caller: Caller,
    deadlineMs: number,
    question: Question<Answer>,
  ): Promise<Answer | undefined> {
    const { clock, loop } = this.#parts
    while (!caller.ended && clock.monotonicMs() < deadlineMs) {
      try {
        if (loop.isLeader) return await question.here()
        const answer = await this.#askLeader(question.path, question.body, deadlineMs)
        if (answer === 'unknown') return undefined
        if (answer !== undefined) return await question.decode(answer)
      } catch (error) {
        if (isStopped(error)) throw error
      }
      await clock.sleep(RETRY_PAUSE_MS)
    }
    if (loop.isLeader) throw new ApiError('notPrimaryLessor') // no quorum confirms it
    throw new ApiError(loop.leader === 0n ? 'noLeader' : 'timeout')
  }

  /** Asks the leader at one of its URLs after the other, until it answers. */
  async #askLeader(path: string, body: Uint8Array, deadlineMs: number): Promise<LeaderAnswer> {
    const { cluster, loop } = this.#parts
    for (const peerUrl of cluster.member(loop.leader)?.peerUrls ?? []) {
      const answer = await this.#post(`${peerUrl}${path}`, body, deadlineMs)
      if (answer !== undefined) return answer
    }
    return undefined
  }

  async #post(url: string, body: Uint8Array, deadlineMs: number): Promise<LeaderAnswer> {
    const { clock, peerHttp, electionTimeoutMs } = this.#parts
    const leftMs = deadlineMs - clock.monotonicMs()
    if (leftMs <= 0) return undefined
    const timeoutMs = Math.min(leftMs, ANSWER_MS + electionTimeoutMs)
    try {
      const response = await peerHttp.request({
        url,
        method: 'POST',
        headers,
        body,
        timeoutMs,
        responseBytesMax: ANSWER_BYTES_MAX,
        keepsConnection: true,
      })
      if (response.status === 404) return 'unknown'
      return response.status === 200 ? response.body : undefined
    } catch {
      return undefined // it is down, or cut off: the next round may find another leader
    }
  }
}

interface Question<Answer> {
  /** Asks this member, when it leads itself by now. */
  here(): Promise<Answer | undefined>
  readonly path: string
  readonly body: Uint8Array
  decode(answer: Uint8Array): Answer | undefined | Promise<Answer | undefined>
}

function renewedHere(leaderLeases: LeaderLeases, leaseId: bigint, waiter: RenewalWaiter): Promise<number> {
  return new Promise((resolve, reject) => {
    leaderLeases.renew(leaseId, {
      deadlineMs: waiter.deadlineMs,
      ended: false,
      renewed: resolve,
      failed: reject,
    })
  })
}

/** Asks another member if this one does not answer as the leader. */
class HereFirst implements RenewalWaiter {
  readonly #waiter: RenewalWaiter
  readonly #elsewhere: () => void

  constructor(waiter: RenewalWaiter, elsewhere: () => void) {
    this.#waiter = waiter
    this.#elsewhere = elsewhere
  }

  get deadlineMs(): number {
    return this.#waiter.deadlineMs
  }

  get ended(): boolean {
    return this.#waiter.ended
  }

  renewed(ttl: number): void {
    this.#waiter.renewed(ttl)
  }

  failed(error: unknown): void {
    if (isStopped(error)) this.#waiter.failed(error)
    else this.#elsewhere()
  }
}

function isStopped(error: unknown): boolean {
  return error instanceof ApiError && error.reason === 'stopped'
}
