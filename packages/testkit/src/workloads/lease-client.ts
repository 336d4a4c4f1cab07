import { etcdserverpb } from '@etcd-ts/api'
import { type CallOptions, GrpcClient, GrpcError } from '../clients/grpc-client.ts'
import type { GrpcStream } from '../clients/grpc-stream.ts'
import type { LeaseCall } from '../checkers/lease-history.ts'

const { LeaseService } = etcdserverpb
const NOT_FOUND = 5

type KeepAliveStream = GrpcStream<etcdserverpb.LeaseKeepAliveRequestInit, etcdserverpb.LeaseKeepAliveResponse>

interface OpenRenewal {
  readonly leaseId: bigint
  answered(response: etcdserverpb.LeaseKeepAliveResponse | undefined): void
}

/** Makes and records lease requests to one member. Renewals share one stream, which is reopened when it ends. */
export class LeaseClient {
  readonly grpc: GrpcClient
  readonly #calls: LeaseCall[]
  #stream: KeepAliveStream | undefined
  #open: OpenRenewal[] = []

  /**
   * @param endpoint `host:port`
   * @param calls receives the calls in order of completion
   */
  constructor(endpoint: string, calls: LeaseCall[] = []) {
    this.grpc = new GrpcClient(endpoint)
    this.#calls = calls
  }

  /** @throws GrpcError */
  async grant(
    request: { readonly ttl: number; readonly leaseId?: bigint },
    options?: CallOptions,
  ): Promise<{ leaseId: bigint; ttl: number }> {
    const calledMs = performance.now()
    const response = await this.grpc.call(
      LeaseService.LeaseGrant,
      { TTL: BigInt(request.ttl), ID: request.leaseId },
      options,
    )
    const granted = { leaseId: response.ID, ttl: Number(response.TTL) }
    this.#record('grant', granted.leaseId, calledMs, granted.ttl, response.header)
    return granted
  }

  /** @returns the granted TTL in seconds, 0 if the lease does not exist, or undefined if there was no response */
  renew(leaseId: bigint, timeoutMs = 5_000): Promise<number | undefined> {
    const calledMs = performance.now()
    const stream = (this.#stream ??= this.#openStream())
    return new Promise((resolve) => {
      const timer = setTimeout(() => stream.cancel(), timeoutMs)
      const answered: OpenRenewal['answered'] = (response) => {
        clearTimeout(timer)
        const ttl = response === undefined ? undefined : Number(response.TTL)
        this.#record('renew', leaseId, calledMs, ttl, response?.header)
        resolve(ttl)
      }
      this.#open.push({ leaseId, answered })
      stream.send({ ID: leaseId })
    })
  }

  /** @returns whether the lease existed, or undefined if there was no response */
  async revoke(leaseId: bigint, options?: CallOptions): Promise<boolean | undefined> {
    const calledMs = performance.now()
    try {
      const { header } = await this.grpc.call(LeaseService.LeaseRevoke, { ID: leaseId }, options)
      this.#record('revoke', leaseId, calledMs, 0, header)
      return true
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      const isAnswer = error.code === NOT_FOUND
      this.#record('revoke', leaseId, calledMs, isAnswer ? 0 : undefined, undefined)
      return isAnswer ? false : undefined
    }
  }

  /** @throws GrpcError */
  timeToLive(leaseId: bigint, options?: CallOptions): Promise<etcdserverpb.LeaseTimeToLiveResponse> {
    return this.grpc.call(LeaseService.LeaseTimeToLive, { ID: leaseId, keys: true }, options)
  }

  /** The ids of the leases that this member knows, in ascending order. */
  async leases(options?: CallOptions): Promise<bigint[]> {
    const { leases } = await this.grpc.call(LeaseService.LeaseLeases, {}, options)
    return leases.map(({ ID }) => ID).sort((a, b) => (a < b ? -1 : 1))
  }

  close(): void {
    this.#stream?.cancel()
    this.grpc.close()
  }

  #openStream(): KeepAliveStream {
    const open: OpenRenewal[] = []
    this.#open = open
    const stream = this.grpc.open(LeaseService.LeaseKeepAlive, (response) => {
      const renewal = open.shift()
      if (renewal?.leaseId !== response.ID) {
        throw new Error(`the answer is about lease ${response.ID}, the request was about ${renewal?.leaseId}`)
      }
      renewal.answered(response)
    })
    void stream.ended.then(() => {
      if (this.#stream === stream) this.#stream = undefined
      for (const renewal of open.splice(0)) renewal.answered(undefined)
    })
    return stream
  }

  #record(
    kind: LeaseCall['kind'],
    leaseId: bigint,
    calledMs: number,
    ttl: number | undefined,
    header: etcdserverpb.ResponseHeader | undefined,
  ): void {
    const endedMs = performance.now()
    this.#calls.push({ kind, leaseId, calledMs, endedMs, ttl, revision: header?.revision ?? 0 })
  }
}
