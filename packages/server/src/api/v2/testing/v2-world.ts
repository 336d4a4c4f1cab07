import assert from 'node:assert/strict'
import {
  type IncomingMessage,
  type Server,
  type ServerResponse,
  createServer,
  request as httpRequest,
} from 'node:http'
import type { AddressInfo } from 'node:net'
import type { TestContext } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { MemoryBudget } from '@etcd-ts/grpc'
import { type Clock, Scheduler, systemClock } from '@etcd-ts/platform'
import type { V2Store } from '@etcd-ts/v2store'
import { V2Applier } from '../../../state-machine/apply/v2-applier.ts'
import { BrowserGuard } from '../../../member/frontend/browser-guard.ts'
import { clientHttpHandler } from '../../../member/frontend/client-http.ts'
import { silentLimitLog } from '../../../common/log/testing/silent-limit-log.ts'
import { WatchReviews } from '../../../state-machine/auth/watch-reviews.ts'
import { Cluster } from '../../../consensus/membership/cluster.ts'
import { createMetrics } from '../../../common/metrics/index.ts'
import { Proposals, type Waiter } from '../../../consensus/raft/proposals.ts'
import type { Proposer } from '../../../consensus/raft/proposer.ts'
import { RequestIds } from '../../../consensus/raft/request-id.ts'
import { NodeResponse } from '../../http/node-response.ts'
import type { V2Guard } from '../v2-parts.ts'
import { V2Http, type V2HttpParts } from '../v2-http.ts'
import { wallNs } from '../wall-time.ts'
import { failingBarrier } from '../../../common/log/testing/failing-barrier.ts'

export const CLUSTER_ID = 0xc1n
export const MEMBER_ID = 0x3en

export interface Answer {
  readonly status: number
  readonly headers: IncomingMessage['headers']
  readonly body: string
}

interface V2WorldOptions {
  readonly barrier?: V2HttpParts['barrier']
  /** Default: allows every request. */
  readonly guard?: V2Guard
  readonly reconfiguration?: V2HttpParts['reconfiguration']
}

const unasked = {
  add: () => assert.fail('no member is to be added'),
  remove: () => assert.fail('no member is to be removed'),
  update: () => assert.fail('no member is to be changed'),
}
const openGuard: V2Guard = { allowsKeys: () => true, allowsMembers: () => true }

export interface AskOptions {
  readonly form?: string
  readonly json?: string
  readonly headers?: Readonly<Record<string, string>>
}

/** A v2 API server with its own store and no Raft: proposals are applied in the next event-loop iteration. */
export class V2World {
  readonly clock: Clock = systemClock
  readonly cluster = new Cluster(CLUSTER_ID, { nowNs: () => wallNs(this.clock) })
  readonly store: V2Store = this.cluster.v2
  readonly metrics = createMetrics({ extensive: false })
  /** All proposals so far. */
  readonly proposed: etcdserverpb.Request[] = []
  /** If set, proposals and quorum reads fail with this error. */
  refusal: Error | undefined
  /** Simulates a committed but unapplied change: it runs when a quorum read catches up. */
  unapplied: (() => void) | undefined
  leader = MEMBER_ID
  readonly scheduler = new Scheduler(this.clock, { sliceMs: 0 })
  readonly responseBudget = new MemoryBudget(2 ** 32).responses
  readonly #server: Server
  readonly #requestIds = new RequestIds(MEMBER_ID, 5)
  readonly #proposals = new Proposals(failingBarrier, silentLimitLog)
  readonly #applier: V2Applier

  private constructor({
    guard = openGuard,
    reconfiguration = unasked,
    barrier = failingBarrier,
  }: V2WorldOptions) {
    this.#applier = new V2Applier({
      store: this.store,
      membership: undefined as never,
      proposals: this.#proposals,
    })
    const { clock, cluster, metrics } = this
    const member: V2HttpParts = {
      responseBudget: this.responseBudget,
      memberId: MEMBER_ID,
      config: { name: 'm1' },
      cluster,
      loop: this.#loop(),
      watchReviews: new WatchReviews({ loop: this.#loop(), clock, scheduler: this.scheduler, barrier }),
      proposer: { v2: (request) => this.#propose(request) },
      reconfiguration,
      authStore: { mayBeEnabled: false },
      activity: { countV2: () => undefined },
      selfHealing: { condition: { is: 'serving' }, onChange: () => () => undefined },
      barrier,
      limitLog: silentLimitLog,
      clock,
      scheduler: this.scheduler,
      metrics,
    }
    const v2 = new V2Http(member, { admits: () => true, admitsKeys: true }, guard, { handle: () => false })
    const parts = {
      member: { cluster } as never,
      metrics: undefined as never,
      gateway: undefined,
      v2,
      console: false,
      trustsCertificates: false,
      browsers: new BrowserGuard({ hostWhitelist: [], cors: [] }, () => []),
    }
    this.#server = createServer(
      { ServerResponse: NodeResponse as typeof ServerResponse },
      clientHttpHandler(parts, failingBarrier),
    )
  }

  static async open(t: TestContext, options: V2WorldOptions = {}): Promise<V2World> {
    const world = new V2World(options)
    await new Promise<void>((resolve) => world.#server.listen(0, '127.0.0.1', resolve))
    t.after(() => {
      world.#server.closeAllConnections()
      world.#server.close()
    })
    return world
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  /** Sends a request, and resolves as soon as the response headers arrive. */
  start(method: string, path: string, { form, json, headers }: AskOptions = {}): Promise<IncomingMessage> {
    const body = form ?? json ?? ''
    const contentType = form === undefined ? 'application/json' : 'application/x-www-form-urlencoded'
    return new Promise((resolve, reject) => {
      const request = httpRequest({
        port: this.port,
        host: '127.0.0.1',
        method,
        path,
        agent: false,
        headers: {
          ...(body === '' ? {} : { 'Content-Type': contentType, 'Content-Length': Buffer.byteLength(body) }),
          ...headers,
        },
      })
      request.on('response', resolve)
      request.on('error', reject)
      request.end(body)
    })
  }

  async ask(method: string, path: string, options: AskOptions = {}): Promise<Answer> {
    const response = await this.start(method, path, options)
    return { status: response.statusCode ?? 0, headers: response.headers, body: await textOf(response) }
  }

  #loop(): V2HttpParts['loop'] {
    const leaderOf = (): bigint => this.leader
    const sinceMs = this.clock.monotonicMs() - 1500
    return {
      get leader() {
        return leaderOf()
      },
      get isLeader() {
        return leaderOf() === MEMBER_ID
      },
      leaderSinceMs: sinceMs,
      committedIndex: 77,
      term: 5,
      catchUp: async () => {
        if (this.refusal !== undefined) throw this.refusal
        this.unapplied?.()
      },
    }
  }

  #propose<Result>(request: Parameters<Proposer['v2']>[0]): Promise<Result> {
    return new Promise((resolve, reject) => {
      const requestId = this.#requestIds.next()
      const data = etcdserverpb.Request.encode({ ...request, ID: this.#requestIds.full(requestId) })
      const proposal = etcdserverpb.Request.decode(data)
      this.proposed.push(proposal)
      if (this.refusal !== undefined) {
        reject(this.refusal)
        return
      }
      const waiter: Waiter<Result> = {
        deadlineMs: Infinity,
        entry: undefined,
        ended: false,
        applied: resolve,
        failed: reject,
      }
      this.#proposals.register(requestId, waiter, data)
      this.clock.soon(() => this.#applier.apply(requestId, proposal, true))
    })
  }
}

export async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = []
  for await (const chunk of response) chunks.push(chunk as Buffer)
  return Buffer.concat(chunks).toString('utf8')
}
