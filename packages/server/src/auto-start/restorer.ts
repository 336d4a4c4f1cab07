/**
 * `--restore-from`: founds a cluster that has data. One member restores it, and the others join that one as usual.
 *
 * @see docs/internals/decisions/0020-recovery.md
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { hexId, parseHexId } from '@etcd-ts/api'
import { type LogPosition, SKIPPED_REVISIONS } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import { RESTORE_HEADER, type Running } from '../bootstrap/survey.ts'
import { FROM_MEMBERS, type InitialCluster, type ServerConfig } from '../config/index.ts'
import type { PeerHttp } from '../membership/peer-http.ts'
import type { AutoPorts } from './auto-ports.ts'
import { foundersIn } from './found.ts'
import { Newcomer, type Survey } from './newcomer.ts'
import type { RestoreSource } from './restore-source.ts'

/** A file that is still being copied fails its check, and reading it is expensive. */
const RETRY_MS = 3000

/** What a member tells the others, as JSON. */
interface Claim {
  readonly hasOldData: boolean
  readonly oldRevision: number
  readonly position: LogPosition | undefined
  readonly fingerprint: string | undefined
  readonly isCorrupt: boolean | undefined
  readonly isRestoring: boolean
  /** Its failed attempts. Of members with equal positions, one with fewer goes first. */
  readonly failures: number
}

interface Holdings {
  readonly foundingId: bigint | undefined
  readonly hasOldData: boolean
  readonly source: RestoreSource | undefined
}

export class Restorer extends Newcomer {
  readonly #config: ServerConfig
  readonly #holdings: Holdings
  #isRestoring = false
  #failures = 0

  constructor(config: ServerConfig, listed: InitialCluster, ports: AutoPorts, holdings: Holdings) {
    // A volume that has had data makes an offer too. That one only tells its processes apart, and never becomes an id.
    const offer = holdings.foundingId ?? Buffer.from(ports.random.bytes(8)).readBigUInt64BE()
    super(config, listed, { ...ports, peerHttp: ignoring(config.replaceCluster, ports.peerHttp) }, offer)
    this.#config = config
    this.#holdings = holdings
  }

  override handlePeerRequest(request: IncomingMessage, response: ServerResponse): true {
    const { hasOldData, source } = this.#holdings
    const claim: Claim = {
      hasOldData,
      oldRevision: source?.oldRevision ?? 0,
      position: source?.position(),
      fingerprint: source?.fingerprint?.(),
      isCorrupt: source?.isCorrupt,
      isRestoring: this.#isRestoring,
      failures: this.#failures,
    }
    response.setHeader(RESTORE_HEADER, JSON.stringify(claim))
    return super.handlePeerRequest(request, response)
  }

  /** Creates the first member of the new cluster in `dataDir`. @throws Error that says why this member does not do so now */
  async restore(survey: Survey, dataDir: string): Promise<void> {
    const { clock, stopSignal } = this.ports
    const offers = this.#checkTurn(survey)
    const confirm = async (): Promise<void> => {
      if (this.#checkTurn(await this.survey(true)) !== offers)
        throw new Error('a member has restarted during the restore')
    }
    // Set before the second survey, so that of two members that both think it is their turn, at least one sees the other.
    this.#isRestoring = true
    try {
      await confirm()
      this.ports.reportWait(`restoring from ${this.#config.restoreFrom}`)
      try {
        await this.#holdings.source!.restore(
          dataDir,
          Math.max(...claimsIn(survey).map(({ oldRevision }) => oldRevision)),
        )
      } catch (cause) {
        this.#failures++
        await clock.sleep(RETRY_MS, stopSignal)
        throw new Error(`cannot restore from ${this.#config.restoreFrom}: ${messageOf(cause)}`, { cause })
      }
      // That may have taken minutes, in which the others may have lost the flags and resumed the old cluster.
      await confirm()
    } catch (error) {
      this.#isRestoring = false
      throw error
    }
  }

  /**
   * A cluster with another id need not be the restored one: a member that has lost its volume may have founded it.
   *
   * @throws Error if this member has old data, and the running members have not skipped the revisions that a restore does
   */
  checkRestored(running: readonly Running[]): void {
    const { hasOldData, source } = this.#holdings
    const revisionMin = Math.max(source?.oldRevision ?? 0, SKIPPED_REVISIONS)
    if (!hasOldData || running.some(({ revision }) => revision >= revisionMin)) return
    throw new Error(
      `other listed members run the cluster ${hexId(running[0]!.clusterId)}, which is not a restore of ` +
        `${hexId(this.#config.replaceCluster!)}; to restore, move their data directories away, or else move this member's`,
    )
  }

  /** @returns the offers of all members @throws Error unless this member is the one to restore */
  #checkTurn(survey: Survey): string {
    const { restoreFrom, replaceCluster } = this.#config
    const offers = foundersIn(
      this,
      survey,
      'a restore needs all listed members to be up, with the same --restore-from and --replace-cluster',
    )
    const claims = claimsIn(survey)
    // The flags may be left over from long ago, so the loss of every volume must not bring that backup back.
    if (replaceCluster !== undefined && !claims.some(({ hasOldData }) => hasOldData))
      throw new Error(
        `no member has data of the cluster ${hexId(replaceCluster)}; to restore a snapshot into empty members, omit --replace-cluster`,
      )
    // One of them may be left over from an earlier restore.
    const holders = claims.filter(({ fingerprint }) => fingerprint !== undefined)
    if (holders.some(({ fingerprint }) => fingerprint !== holders[0]!.fingerprint))
      throw new Error(
        `${holders.map(({ name }) => name).join(', ')} have different files at ${restoreFrom}; delete all but the one to restore`,
      )
    // The alarm stops writes, so a member that has applied it lacks none, even if the corrupt one has a longer log.
    const hasIntact = claims.some(({ isCorrupt }) => isCorrupt === false)
    const [best] = claims
      .filter(({ isCorrupt }) => !hasIntact || isCorrupt !== true)
      .flatMap(({ name, position, failures }) =>
        position === undefined ? [] : { name, failures, ...position },
      )
      .sort(
        (a, b) =>
          b.term - a.term || b.index - a.index || a.failures - b.failures || (a.name < b.name ? -1 : 1),
      )
    const chosen = claims.find(({ name, isRestoring }) => isRestoring && name !== this.name) ?? best
    if (chosen === undefined)
      throw new Error(
        `no member has ${restoreFrom === FROM_MEMBERS ? 'usable data' : `the file ${restoreFrom}`}`,
      )
    if (chosen.name !== this.name) throw new Error(`${chosen.name} is restoring the cluster`)
    return offers.map(({ id }) => id).join()
  }
}

function claimsIn(survey: Survey): (Claim & { readonly name: string })[] {
  return [...survey].flatMap(([name, each]) =>
    each.state === 'waiting' ? { ...(JSON.parse(each.restore!) as Claim), name } : [],
  )
}

/** A member of the replaced cluster counts as unreachable: nobody joins it, and no restore begins while it runs. */
function ignoring(clusterId: bigint | undefined, peerHttp: PeerHttp): PeerHttp {
  if (clusterId === undefined) return peerHttp
  return {
    async request(request) {
      const response = await peerHttp.request(request)
      if (parseHexId(response.headers['x-etcd-cluster-id'] ?? '') !== clusterId) return response
      throw new Error('it still runs the cluster that is to be replaced; restart it')
    },
  }
}
