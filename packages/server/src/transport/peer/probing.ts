import type { ServerResponse } from 'node:http'
import type { Barrier, Clock, Timer } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { PeerMetrics } from '../../common/metrics/index.ts'
import { sendOk } from '../../api/http/responses.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import { peerErrorText } from './dial-error.ts'
import type { PeerAddresses } from './peer-address.ts'
import { KEPT_IDLE_MS } from './pipeline.ts'

export const PROBING_PATH = '/raft/probing'

/** Short enough to keep the connection open. A new one would cost a TLS handshake, and add it to the round trip. */
const PROBE_INTERVAL_MS = KEPT_IDLE_MS - 250
const PROBE_TIMEOUT_MS = 5000
const REPORT_INTERVAL_MS = 30_000
const CLOCK_DIFFERENCE_MS_MAX = 1000

export function serveProbe(response: ServerResponse, clock: Clock): void {
  const wallMs = clock.wallMs()
  // oxlint-disable-next-line no-restricted-globals -- formats a time from the injected clock
  const now = new Date(wallMs).toISOString()
  sendOk(response, 'text/plain; charset=utf-8', `{"OK":true,"Now":"${now}"}\n`)
}

export interface ProberOptions {
  readonly id: string
  readonly addresses: PeerAddresses
  readonly http: PeerHttp
  readonly barrier: Barrier
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: PeerMetrics
}

/** Periodically probes every URL of a peer to measure round-trip time and clock drift. */
export class Prober {
  readonly #options: ProberOptions
  #timer: Timer
  #isStopped = false
  #reportedMs = -Infinity

  constructor(options: ProberOptions) {
    this.#options = options
    this.#timer = this.#arm()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer.cancel()
  }

  #arm(): Timer {
    return this.#options.clock.setTimer(PROBE_INTERVAL_MS, () => {
      this.#timer = this.#arm()
      for (const { url } of this.#options.addresses.all) this.#options.barrier.watch(this.#probe(url))
    })
  }

  async #probe(url: string): Promise<void> {
    const { http, clock, metrics } = this.#options
    const startMs = clock.monotonicMs()
    try {
      const { body } = await http.request({
        url: url + PROBING_PATH,
        timeoutMs: PROBE_TIMEOUT_MS,
        keepsConnection: true,
      })
      if (this.#isStopped) return
      const roundTripMs = clock.monotonicMs() - startMs
      const theirMs = timeIn(body)
      if (theirMs === undefined) throw new Error('invalid probe response')
      metrics.roundTripSeconds.observe(roundTripMs / 1000)
      const differenceMs = clock.wallMs() - roundTripMs / 2 - theirMs
      // The peer may have read its clock at any time of the round trip, which is long if it is starting or busy.
      if (Math.abs(differenceMs) - roundTripMs / 2 > CLOCK_DIFFERENCE_MS_MAX) {
        this.#report('prober found high clock drift', {
          'clock-drift': `${(differenceMs / 1000).toFixed(3)}s`,
          rtt: `${roundTripMs.toFixed(3)}ms`,
        })
      }
    } catch (error) {
      if (!this.#isStopped)
        this.#report('prober detected unhealthy status', { url, error: peerErrorText(error) })
    }
  }

  #report(message: string, fields: Readonly<Record<string, unknown>>): void {
    const { id, clock, logger } = this.#options
    if (clock.monotonicMs() - this.#reportedMs < REPORT_INTERVAL_MS) return
    this.#reportedMs = clock.monotonicMs()
    logger.warn(message, { 'remote-peer-id': id, ...fields })
  }
}

/** The time in a probe response, in milliseconds since the epoch. */
function timeIn(body: Buffer): number | undefined {
  const [, text = ''] = /^\s*\{"OK":true,"Now":"([^"]{1,64})"\}\s*$/.exec(body.toString('latin1')) ?? []
  // oxlint-disable-next-line no-restricted-globals -- as above
  const wallMs = Date.parse(text.replace(/(\.\d{3})\d+/, '$1'))
  return Number.isNaN(wallMs) ? undefined : wallMs
}
