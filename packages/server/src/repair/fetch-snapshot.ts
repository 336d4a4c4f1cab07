import { hexId } from '@etcd-ts/api'
import type { Member, StoredLog } from '@etcd-ts/data-dir'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { Snapshot } from '@etcd-ts/raft'
import { requestState } from '../corruption/state-request.ts'
import { createBarrier } from '../log/index.ts'
import type { MemberPorts, PhasePorts } from '../member/member-ports.ts'
import { Removal } from '../membership/removal.ts'
import type { PeerTransport } from '../raft/transport.ts'
import { ReceivedSnapshots } from '../snapshots/received-snapshots.ts'
import { EmptyFollower } from './empty-follower.ts'

const RETRY_MS = 1000
const ACTIVE_CHECK_MS = 2000
/** While nothing changes, one round in this many is logged. */
const ROUNDS_PER_WARNING = 30

export type FetchPorts = MemberPorts & PhasePorts

export interface FetchOptions {
  readonly log: StoredLog
  readonly peers: readonly Member[]
  /** Former members. After `--force-new-cluster` they have the same cluster id, but may have other data. */
  readonly removed: readonly bigint[]
  readonly snapshotDirectory: string
  /** Whether the WAL still has every entry. */
  hasWholeLog(): boolean
}

/**
 * Gets a snapshot from a peer, without taking part in Raft, and stores its database next to the corrupt one. It tries
 * until it has one that is no older than the snapshot of `log`.
 *
 * @returns undefined if the leader would build a new member from the log alone, which this member can do itself
 * @throws the reason of `ports.stopSignal`; Error, after `ports.removed`, if the member has been removed from its cluster
 */
export async function fetchSnapshot(options: FetchOptions, ports: FetchPorts): Promise<Snapshot | undefined> {
  const { log, peers, removed, snapshotDirectory } = options
  const { memberId } = log
  const cluster = { id: log.clusterId, isRemoved: (id: bigint) => removed.includes(id) }
  const ended = new AbortController()
  const signal = AbortSignal.any([ended.signal, ports.stopSignal])
  let outcome: { readonly snapshot: Snapshot | undefined } | Error | undefined
  const end = (result: typeof outcome): void => {
    outcome ??= result
    ended.abort()
  }
  const indexMin = Math.max(1, log.snapshotIndex)
  const snapshotInbox = new ReceivedSnapshots({
    ...ports,
    snapshotDirectory,
    tasks: { signal },
    dataWrites: { error: undefined },
    walWrites: { error: undefined },
    loop: {
      appliedIndex: indexMin - 1,
      holdsSnapshot: false,
      receive({ snapshot }) {
        if (snapshot !== undefined && snapshot.metadata.index >= indexMin) end({ snapshot })
      },
    },
  })
  /** Set once no member of etcd-ts has sent a snapshot and one of etcd has responded, since it costs an election. */
  let follower: EmptyFollower | undefined
  let hasWholeLog: boolean | undefined
  const transport: PeerTransport = ports.openTransport({
    memberId,
    cluster,
    snapshotInbox,
    barrier: createBarrier(ports),
    loop: { receive: (message) => follower?.receive(message), reportUnreachable() {}, reportGone() {} },
    removal: new Removal({
      ...ports,
      memberId,
      tasks: { signal, isStopped: false, track() {} },
      removed() {
        ports.removed()
        end(new Error('the member has been removed from its cluster'))
      },
    }),
    peerReleases: { connected() {} },
  })
  const follow = (): void => {
    follower ??= new EmptyFollower({
      memberId,
      term: log.hardState?.term ?? 0,
      voters: () =>
        peers.flatMap(({ id, isLearner }) =>
          isLearner || transport.activeSinceMs(id) === undefined ? [] : id,
        ),
      send: (message) => transport.send([message]),
      onWholeLog() {
        if ((hasWholeLog ??= options.hasWholeLog())) end({ snapshot: undefined })
      },
    })
  }
  ports.servePeers((request, response) => transport.handle(request, response))
  try {
    for (const { id, peerUrls } of peers) transport.addPeer(id, peerUrls)
    const ask = (peer: Member): Promise<boolean> =>
      whileActive(peer, { ...ports, transport, signal }, (signal) =>
        requestState(peer, { ...ports, memberId, cluster }, { indexMin, signal }),
      )
    void askInTurn(peers, { ...ports, ask, onEtcd: follow }, signal)
    await new Promise((resolve) =>
      signal.aborted ? resolve(undefined) : signal.addEventListener('abort', resolve),
    )
  } finally {
    ended.abort()
    await transport.stop()
  }
  if (outcome === undefined || outcome instanceof Error) throw outcome ?? signal.reason
  return outcome.snapshot
}

/** Cancels `request` if its peer is not connected. A paused one would otherwise be given the time of a whole transfer. */
async function whileActive<T>(
  { id }: Member,
  { clock, transport, signal }: { clock: Clock; transport: PeerTransport; signal: AbortSignal },
  request: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ended = new AbortController()
  const end = (): void => ended.abort(new Error('the member does not respond'))
  const watch = async (): Promise<void> => {
    while (await clock.sleep(ACTIVE_CHECK_MS, ended.signal))
      if (transport.activeSinceMs(id) === undefined) end()
  }
  signal.addEventListener('abort', end)
  void watch()
  try {
    return await request(ended.signal)
  } finally {
    signal.removeEventListener('abort', end)
    end()
  }
}

interface AskParts extends Pick<MemberPorts, 'clock' | 'logger'> {
  /** @returns false if the peer runs etcd */
  ask(this: void, peer: Member): Promise<boolean>
  onEtcd(this: void): void
}

/** Asks one peer after the other for a snapshot, until `signal` aborts. */
async function askInTurn(peers: readonly Member[], parts: AskParts, signal: AbortSignal): Promise<void> {
  const { ask, onEtcd, clock, logger } = parts
  for (let round = 0; round === 0 || (await clock.sleep(RETRY_MS, signal)); round++) {
    const errors: Record<string, string> = {}
    let hasEtcd = false
    for (const peer of peers) {
      try {
        if (!(await ask(peer))) hasEtcd = true
      } catch (error) {
        errors[hexId(peer.id)] = messageOf(error)
      }
      if (signal.aborted) return
    }
    if (hasEtcd) onEtcd()
    if (round % ROUNDS_PER_WARNING !== 1) continue
    logger.warn('waiting for a snapshot from another member', {
      errors,
      advice:
        'start the other members; if all are corrupt, restore a backup or run "etcdutl recover" (docs/operations/recovery.md)',
    })
  }
}
