import { type Clock, Etcd, type Timer, TransportClient } from '@etcd-ts/client'
import type { Transport } from '@etcd-ts/grpc'
import { HistoryError, type SeededRandom, SimHost, type SimProcess } from '@etcd-ts/testkit'
import type { SimCluster } from '../sim-cluster.ts'
import { SimTransport } from './sim-transport.ts'

/** How often `idleUntil` looks at its condition. */
export const LOOK_MS = 50
/** How much a client's clock rate may differ from the members'. */
const CLOCK_DRIFT_MAX = 0.05

/** Wraps a client's transport, to inject a bug that a check must detect. */
export type ClientPlant = (transport: Transport) => Partial<Transport>

/** An application with one `Etcd`, in a simulated process that can be paused and killed. */
export class SimClient {
  readonly name: string
  readonly process: SimProcess
  readonly random: SeededRandom
  readonly transport: SimTransport
  readonly core: TransportClient
  readonly etcd: Etcd
  /** The timers that the client has set, and that have neither fired nor been cancelled. */
  readonly timers = new Set<Timer>()
  #isClosed = false

  constructor(cluster: SimCluster, name: string, plant?: ClientPlant) {
    this.name = name
    this.random = cluster.random.fork()
    this.process = new SimHost(this.random.fork(), { clock: cluster.clock }).start(undefined, {
      speed: 1 + CLOCK_DRIFT_MAX * (2 * this.random.fraction() - 1),
    })
    const clock = this.#countingClock()
    const transport = new SimTransport(cluster, this.process, clock)
    this.transport = transport
    this.core = new TransportClient({
      transport: {
        unary: transport.unary.bind(transport),
        stream: transport.stream.bind(transport),
        ...plant?.(transport),
      },
      logger: {
        info: () => undefined,
        warn(text) {
          if (text.includes('was restored') && !cluster.isRestored)
            cluster.fail(new HistoryError(`${name} had a false alarm: ${text}`))
        },
      },
      clock,
      random: this.random.fork(),
      onClose: () => transport.close(),
    })
    this.etcd = new Etcd(this.core)
  }

  get isOpen(): boolean {
    return this.process.isAlive && !this.#isClosed
  }

  /** Sleeps for a random time of up to `msMax`. */
  async idle(msMax: number): Promise<void> {
    await this.process.clock.sleep(this.random.between(1, msMax))
  }

  /** Sleeps until `isTrue` holds or the client is closed. */
  async idleUntil(isTrue: () => boolean): Promise<void> {
    while (this.isOpen && !isTrue()) await this.process.clock.sleep(LOOK_MS)
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.etcd.close()
  }

  #countingClock(): Clock {
    const { clock } = this.process
    return {
      monotonicMs: () => clock.monotonicMs(),
      setTimer: (delayMs, run) => {
        const timer = clock.setTimer(delayMs, () => {
          this.timers.delete(timer)
          run()
        })
        this.timers.add(timer)
        return {
          cancel: () => {
            this.timers.delete(timer)
            timer.cancel()
          },
        }
      },
    }
  }
}
