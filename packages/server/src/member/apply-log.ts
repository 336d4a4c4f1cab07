import { importBbolt, openLmdbBackend } from '@etcd-ts/backend'
import { type MemberLock, dataPaths, isBboltFile, lockDataDirectory } from '@etcd-ts/data-dir'
import { Scheduler, SystemDisk, systemClock, systemRandom } from '@etcd-ts/platform'
import { readMemberOptions } from '../common/config/index.ts'
import { silentLogger } from '../common/log/index.ts'
import { Member } from './member.ts'
import type { MemberPorts } from './member-ports.ts'
import { Counters } from '../common/metrics/index.ts'

/** Ports for a member that neither sends nor receives peer traffic. */
const noNetwork: Pick<MemberPorts, 'openTransport' | 'peerHttp'> = {
  openTransport: () => ({
    addPeer: () => undefined,
    addRemote: () => undefined,
    updatePeer: () => undefined,
    removePeer: () => undefined,
    removeAllPeers: () => undefined,
    send: () => undefined,
    sendSnapshot: () => Promise.resolve(false),
    activeSinceMs: () => undefined,
    foreignPeers: () => [],
    isCongested: () => false,
    largeReads: 0,
    postedProposal: () => undefined,
    handle: () => false,
    stop: () => Promise.resolve(),
  }),
  peerHttp: { request: () => Promise.reject(new Error('there is no network')) },
}

/**
 * Applies a data directory's whole WAL to its backend, by briefly running a single-member cluster on it without any
 * listener. The result is not synced to disk: the caller is expected to copy it.
 *
 * @returns the v2 store as JSON
 * @throws Error if the directory cannot be used
 */
export async function applyLog(dataDir: string): Promise<Uint8Array> {
  const config = readMemberOptions({ dataDir, forceNewCluster: true, unsafeNoFsync: true })
  const disk = new SystemDisk({ isSynced: false })
  const clock = systemClock
  const failure = new AbortController()
  let lock: MemberLock | undefined
  try {
    const paths = dataPaths(dataDir, config.walDir)
    lock = lockDataDirectory(disk, paths)
    const from = isBboltFile(disk, paths.db) ? 'takeover' : 'restart'
    const member = await Member.open(
      config,
      {
        ...noNetwork,
        disk,
        clock,
        scheduler: new Scheduler(clock),
        random: systemRandom,
        logger: silentLogger,
        waitsForRoom: false, // nobody would learn of the wait
        metrics: new Counters(false),
        openBackend: openLmdbBackend,
        importBackend: importBbolt,
        removed: () => failure.abort(new Error('the member has been removed from its cluster')),
        fatal: (error) => failure.abort(error),
      },
      lock,
      from,
    )
    try {
      await Promise.race([member.start().then(() => member.join()), rejection(failure.signal)])
      failure.signal.throwIfAborted() // `join` also resolves if the member has stopped
      return member.parts.cluster.v2.format()
    } finally {
      await member.stop()
    }
  } finally {
    lock?.release()
    await disk.close()
  }
}

function rejection(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason as Error))
  })
}
