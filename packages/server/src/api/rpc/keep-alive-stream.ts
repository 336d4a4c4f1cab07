import { etcdserverpb, type etcdts } from '@etcd-ts/api'
import type { StreamCall } from '@etcd-ts/grpc'
import type { Activity } from '../activity/activity.ts'
import type { Access } from '../../state-machine/auth/access.ts'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import type { LeaseRouter } from '../../state-machine/lease/lease-router.ts'
import type { RenewalWaiter } from '../../state-machine/lease/leader-leases.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type HeaderSource, fullHeader } from './header.ts'
import { statusOf } from './respond.ts'

export interface KeepAliveParts extends HeaderSource {
  readonly activity: Activity
  readonly access: Pick<Access, 'renewLease'>
  readonly requesters: Pick<Requesters, 'of'>
  readonly leaseRouter: Pick<LeaseRouter, 'renew'>
  readonly loop: Pick<RaftLoop, 'term' | 'deadlineMs'>
}

/**
 * With this many renewals in flight, the stream stops reading. A client that sends faster than the leader confirms
 * would otherwise grow the queue without bound.
 */
const RENEWALS_MAX = 256

/** A LeaseKeepAlive stream. Renewals run concurrently, but their responses are sent in request order. */
export class KeepAliveStream {
  readonly call: StreamCall
  readonly #parts: KeepAliveParts
  readonly #client: etcdts.ClientIdentity
  /** The renewals that await a response, oldest first. */
  #renewals: KeepAlive[] = []
  #isBlocked = false
  #isPaused = false
  #isHalfClosed = false

  constructor(call: StreamCall, parts: KeepAliveParts) {
    this.call = call
    this.#parts = parts
    this.#client = parts.activity.identityOf(call)
    call.onMessage = (message) => this.#renew(message)
    call.onHalfClose = () => {
      this.#isHalfClosed = true
      this.respond()
    }
    call.onDrain = () => {
      this.#isBlocked = false
      this.respond()
    }
  }

  #renew(message: Uint8Array): void {
    try {
      const { ID } = etcdserverpb.LeaseKeepAliveRequest.decode(message)
      const { access, requesters, activity } = this.#parts
      activity.countRequest(this.call)
      // Take the header before renewing, so that a later revocation never has a lower revision than this response.
      const renewal = new KeepAlive(this, ID, fullHeader(this.#parts), this.#parts.loop.deadlineMs())
      this.#renewals.push(renewal)
      try {
        access.renewLease(requesters.of(this.call), ID)
      } catch (error) {
        // As in etcd, the renewals before this one get their responses first, or their leases would seem to expire.
        renewal.failed(error)
        return
      }
      activity.leaseHolders.set(ID, this.#client)
      this.#parts.leaseRouter.renew(ID, renewal)
      this.#pauseOrResume()
    } catch (error) {
      this.call.end(statusOf(error))
    }
  }

  /** Responds to the finished renewals, up to the first unfinished one. It never throws, because apply may be the caller. */
  respond(): void {
    try {
      this.#respond()
    } catch (error) {
      this.call.end(statusOf(error))
    }
  }

  #respond(): void {
    const { call } = this
    let count = 0
    while (!this.#isBlocked && !call.ended) {
      const renewal = this.#renewals[count]
      if (renewal === undefined) {
        if (this.#isHalfClosed) call.end()
        break
      }
      if (renewal.error !== undefined) {
        call.end(statusOf(renewal.error))
      } else if (renewal.ttl === undefined) {
        break
      } else {
        const { header, leaseId, ttl } = renewal
        this.#isBlocked = !call.write(
          etcdserverpb.LeaseKeepAliveResponse.encode({ header, ID: leaseId, TTL: BigInt(ttl) }),
        )
        count++
      }
    }
    if (count > 0) this.#renewals.splice(0, count)
    this.#pauseOrResume()
  }

  #pauseOrResume(): void {
    const isFull = this.#isBlocked || this.#renewals.length >= RENEWALS_MAX
    if (isFull === this.#isPaused) return
    this.#isPaused = isFull
    this.call.pause(isFull)
  }
}

class KeepAlive implements RenewalWaiter {
  readonly leaseId: bigint
  readonly header: etcdserverpb.ResponseHeader
  readonly deadlineMs: number
  ttl: number | undefined
  error: unknown
  readonly #stream: KeepAliveStream

  constructor(
    stream: KeepAliveStream,
    leaseId: bigint,
    header: etcdserverpb.ResponseHeader,
    deadlineMs: number,
  ) {
    this.#stream = stream
    this.leaseId = leaseId
    this.header = header
    this.deadlineMs = deadlineMs
  }

  get ended(): boolean {
    return this.#stream.call.ended
  }

  renewed(ttl: number): void {
    this.ttl = ttl
    this.#stream.respond()
  }

  failed(error: unknown): void {
    this.error = error
    this.#stream.respond()
  }
}
