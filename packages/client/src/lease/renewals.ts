import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc/call'
import { isAuthProblem } from '../auth-retry.ts'
import type { CallStream } from '../call-stream.ts'
import type { Caller } from '../caller.ts'
import { clientError, RpcError } from '../errors.ts'
import { withResolver } from '../async.ts'
import { type KeepAliveOptions, type KeptLease, RenewedLease, type Renewer } from './kept-lease.ts'

type Response = etcdserverpb.LeaseKeepAliveResponse
type Stream = CallStream<etcdserverpb.LeaseKeepAliveRequestInit, Response>

const { LeaseKeepAlive } = etcdserverpb.LeaseService

const PAUSE_MAX_MS = 500

/** Statuses that any other member would return, too. */
const FINAL: ReadonlySet<number> = new Set([
  Code.InvalidArgument,
  Code.PermissionDenied,
  Code.Unauthenticated,
  Code.Unimplemented,
])

/** A renewal that has not been answered. */
interface Sent {
  readonly lease: RenewedLease
  readonly sentMs: number
}

/**
 * Leases that are renewed over one stream. Answers come in the order of the requests. When the stream breaks or is
 * silent, a new one replaces it, on another member if there is one, and renewals without an answer are sent again.
 */
export class Renewals implements Renewer {
  readonly #caller: Caller
  readonly #onIdle: () => void
  readonly #stop = new AbortController()
  readonly #leases = new Set<RenewedLease>()
  /** To be renewed as soon as there is a stream. */
  readonly #due = new Set<RenewedLease>()
  #stream: Stream | undefined
  #sent: Sent[] = []
  /** Streams that broke since a member last answered. */
  #failures = 0

  /** @param onIdle no lease is left, and none may be added */
  constructor(caller: Caller, onIdle: () => void) {
    this.#caller = caller
    this.#onIdle = onIdle
    void this.#run()
  }

  add(leaseId: bigint, options: KeepAliveOptions): KeptLease {
    const lease = new RenewedLease(leaseId, options, this, this.#caller.clock)
    this.#leases.add(lease)
    if (!lease.isTtlKnown) this.onDue(lease)
    return lease
  }

  /** There is no such lease any more. */
  onGone(leaseId: bigint): void {
    for (const lease of this.#leases) if (lease.id === leaseId) lease.lose(new ApiError('leaseNotFound'))
  }

  // ---- leases

  onDue(lease: RenewedLease): void {
    if (this.#stream === undefined) this.#due.add(lease)
    else this.#send(lease, this.#stream)
  }

  onOverdue(lease: RenewedLease): void {
    // Otherwise it waits for a new stream already.
    if (this.#sent.some((sent) => sent.lease === lease)) this.#stream?.cancel()
  }

  onEnded(lease: RenewedLease): void {
    this.#leases.delete(lease)
    this.#due.delete(lease)
    if (this.#leases.size > 0) return
    this.#onIdle()
    this.#stop.abort()
  }

  // ---- streams, one after the other

  /** Keeps a stream open until no lease is left, or until members refuse it for good. Does not throw. */
  async #run(): Promise<void> {
    const { signal } = this.#stop
    for (;;) {
      const { error, final } = await this.#serve()
      if (signal.aborted) return
      if (error !== undefined && (final || !this.#caller.retries || (await this.#isFinal(error)))) {
        for (const lease of this.#leases) lease.lose(error)
        return
      }
      // If we have cancelled the stream ourselves, its end says nothing about the lease.
      if (error instanceof ApiError && error.reason !== 'contextCanceled') {
        for (const lease of this.#leases) lease.onRejected(error)
      }
      // Aborted by the last lease that ends.
      await this.#caller.backOff(this.#failures++, PAUSE_MAX_MS, signal)
    }
  }

  /** Serves one stream from its opening to its end. @returns the reason for the end */
  async #serve(): Promise<{ readonly error: Error | undefined; readonly final: boolean }> {
    const { promise: ended, resolve: onEnd } = withResolver<Error | undefined>()
    const onResponse = (response: Response): void => this.#onResponse(response)
    try {
      const options = { requireLeader: true, signal: this.#stop.signal }
      this.#stream = await this.#caller.stream(LeaseKeepAlive, { onResponse, onEnd }, options)
    } catch (error) {
      return { error: clientError(error), final: true } // the client is closed
    }
    for (const lease of this.#due) this.#send(lease, this.#stream)
    this.#due.clear()
    const error = await ended
    this.#stream = undefined
    for (const { lease } of this.#sent) if (!lease.over) this.#due.add(lease)
    this.#sent = []
    return { error, final: false }
  }

  async #isFinal(error: Error): Promise<boolean> {
    if (isAuthProblem(error)) {
      try {
        return !(await this.#caller.authRetry().allows(error, { signal: this.#stop.signal }))
      } catch {
        return true // the refusal of the old token says enough
      }
    }
    return (error instanceof ApiError || error instanceof RpcError) && FINAL.has(error.code)
  }

  #send(lease: RenewedLease, stream: Stream): void {
    this.#sent.push({ lease, sentMs: this.#caller.clock.monotonicMs() })
    lease.onSent()
    stream.send({ ID: lease.id })
  }

  #onResponse(response: Response): void {
    this.#failures = 0
    const sent = this.#sent.shift()
    if (sent?.lease.id === response.ID) sent.lease.onResponse(response, sent.sentMs)
    else this.#stream?.cancel() // answers that cannot be told apart are worth nothing
  }
}
