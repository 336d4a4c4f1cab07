/** Shared helpers for tests that record and check watches on a cluster. */
import { etcdserverpb } from '@etcd-ts/api'
import {
  type AskedCompaction,
  type ClusterMember,
  GrpcError,
  type RecordedWatch,
  type Scope,
  type SeededRandom,
  type WatchAsk,
  WatchRecorder,
  type WatchReport,
  type WatchTruth,
  checkWatches,
  freeAfter,
} from '@etcd-ts/testkit'
import { CATCH_UP_MS, isOurs } from '../common/cluster-faults.ts'

export const EVERYTHING = { key: '\0', rangeEnd: '\0' } as const

/** etcd 3.4.23 reports requested progress ahead of events. */
export const trustsAskedProgress = isOurs

/** A client that watches only one member, and waits for it while it is down. */
export function recorderOf(scope: Scope, member: { readonly endpoint: string }): WatchRecorder {
  return new WatchRecorder(scope, { endpoints: () => [member.endpoint], trustsAskedProgress })
}

/** A watch on all keys, started while the member's store is empty. */
export interface FullWatch {
  readonly member: ClusterMember
  readonly recorder: WatchRecorder
  readonly watch: RecordedWatch
}

export async function watchEverything(scope: Scope, members: readonly ClusterMember[]): Promise<FullWatch[]> {
  return Promise.all(
    members.map(async (member) => {
      const recorder = recorderOf(scope, member)
      const watch = await recorder.watching(member.name, { ...EVERYTHING, startRevision: 1 })
      return { member, recorder, watch }
    }),
  )
}

/** A watch on a member's whole store, and that member, which receives compaction requests while it is up. */
export interface CompactedStore {
  readonly watch: RecordedWatch
  readonly member: Pick<ClusterMember, 'isUp' | 'grpc'>
}

/**
 * Compacts repeatedly, but never past a revision that the first watch, or that of a running member, has yet to
 * receive.
 */
export class Compactions {
  /** All requested compactions, whether acknowledged or not. */
  readonly asked: AskedCompaction[] = []
  readonly #watches: readonly CompactedStore[]
  readonly #random: SeededRandom
  readonly #behindMax: number
  #timer: NodeJS.Timeout | undefined
  #running: Promise<void> | undefined

  /** @param options `behindMax`: the maximum number of past revisions to keep */
  constructor(
    scope: Scope,
    watches: readonly CompactedStore[],
    options: { readonly random: SeededRandom; readonly periodMs: number; readonly behindMax: number },
  ) {
    this.#watches = watches
    this.#random = options.random
    this.#behindMax = options.behindMax
    this.#timer = setInterval(() => {
      this.#running ??= this.#compact().finally(() => (this.#running = undefined))
    }, options.periodMs)
    freeAfter(scope, () => this.stop())
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await this.#running
  }

  async #compact(): Promise<void> {
    const up = this.#watches.filter(({ member }) => member.isUp)
    // The first watch must never miss anything, even while its member is down, because the checks need the whole history.
    const heard = new Set([...this.#watches.slice(0, 1), ...up])
    const known = Math.min(...[...heard].map(({ watch }) => watch.nextRevision - 1))
    const revision = known - this.#random.below(this.#behindMax)
    const [any] = up
    if (any === undefined || revision <= (this.asked.at(-1)?.revision ?? 0)) return
    this.asked.push({ revision, calledMs: performance.now() })
    try {
      await any.member.grpc.call(
        etcdserverpb.KVService.Compact,
        { revision: BigInt(revision) },
        { timeoutMs: 2000 },
      )
    } catch (error) {
      // The compaction may have been applied despite the error.
      if (!(error instanceof GrpcError)) throw error
    }
  }
}

/** Waits until the watchers have caught up, and checks their events against the store's history. */
export async function checkTold(
  recorders: readonly WatchRecorder[],
  truth: WatchTruth,
  compactions: readonly AskedCompaction[],
): Promise<WatchReport> {
  const options = { compactions, untilRevision: truth.revision, isEtcd34: !isOurs }
  for (const recorder of recorders) {
    const isTold = (): boolean =>
      recorder.watches.every((watch) => watch.isOver || !truth.hasMoreFor(watch.ask, watch.nextRevision))
    await recorder.until('all watchers to be told the rest', isTold, CATCH_UP_MS).catch((error: unknown) => {
      // Check for wrong events first, because they are more informative than missing ones.
      checkWatches(recorder.watches, truth, options)
      throw error
    })
  }
  return checkWatches(
    recorders.flatMap((recorder) => recorder.watches),
    truth,
    options,
  )
}

/** The keys of `mixedSteps`. */
export const MIXED_KEYS = Array.from({ length: 50 }, (_, i) => `k/${String(i).padStart(3, '0')}`)

/** Generates a watch request with random keys and options, and a start revision near `revision`. */
export function randomAsk(random: SeededRandom, revision: number, keys: readonly string[]): WatchAsk {
  const [low = '', high = ''] = [random.pick(keys), random.pick(keys)].toSorted()
  const range = random.weighted<() => Pick<WatchAsk, 'key' | 'rangeEnd'>>([
    [6, () => ({ key: low })],
    [6, () => ({ key: low, rangeEnd: `${high}\0` })],
    [2, () => EVERYTHING],
    [1, () => ({ key: low, rangeEnd: '\0' })],
    [1, () => ({ key: '', rangeEnd: high })],
  ])()
  const startRevision = random.chance(0.3) ? 0 : Math.max(1, revision + random.between(-100, 100))
  return {
    ...range,
    startRevision,
    prevKv: random.chance(0.5),
    noPut: random.chance(0.15),
    noDelete: random.chance(0.15),
    fragment: random.chance(0.5),
    progressNotify: random.chance(0.5),
  }
}
