/**
 * The peer endpoint by which a member gets single rows that it has lost. It POSTs a `Loss` to `/members/rows/ITS_ID`, and the
 * peer POSTs the rows to `/members/rows/` before it responds. As with a snapshot, data thus goes only to a registered peer URL.
 * Both bodies are JSON, with keys and values in base64.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { hexId, parseHexId } from '@etcd-ts/api'
import {
  LOST_BYTES_MAX,
  type Loss,
  type Row,
  type findLosses,
  type readGaps,
  type rebuildDataFile,
} from '@etcd-ts/backend'
import { type Member, dataPaths } from '@etcd-ts/data-dir'
import { type Scheduler, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import { sendError } from '../../api/http/responses.ts'
import { readBody } from '../../api/http/whole-body.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import { askPeer } from '../../consensus/membership/ask-peer.ts'

const ROWS_PATH = '/members/rows/'
const LOSS_BYTES_MAX = 1024 * 1024
const TIMEOUT_MS = 10_000

/** What reads the pages of a data file. The simulation's backend has none. */
export interface Salvage {
  readonly findLosses: typeof findLosses
  readonly readGaps: typeof readGaps
  readonly rebuildDataFile: typeof rebuildDataFile
}

export interface LostRowsParts {
  readonly memberId: bigint
  readonly config: Pick<ServerConfig, 'dataDir' | 'walDir'>
  readonly cluster: { readonly id: bigint; member(id: bigint): Member | undefined }
  readonly salvage?: Salvage | undefined
  readonly scheduler: Scheduler
  readonly peerHttp: PeerHttp
}

type Pairs = [unknown, unknown][]
const encode = (pairs: readonly Row[]): string[][] =>
  pairs.map((pair) => pair.map((bytes) => Buffer.from(bytes).toString('base64')))
const decode = (pairs: Pairs): Row[] =>
  pairs.map(([a, b]) => [Buffer.from(String(a), 'base64'), Buffer.from(String(b), 'base64')])

export class LostRows {
  readonly #parts: LostRowsParts
  /** Set while a request waits for rows. */
  #offers: Row[][] | undefined

  constructor(parts: LostRowsParts) {
    this.#parts = parts
  }

  /** @returns the rows that each peer has in the gaps, unverified, and without the peers that have failed */
  async request(peers: readonly Member[], loss: Loss): Promise<Row[][]> {
    const offers = (this.#offers = [])
    await Promise.allSettled(
      peers.map((peer) =>
        this.#post(peer, hexId(this.#parts.memberId), { ...loss, gaps: encode(loss.gaps) }),
      ),
    )
    this.#offers = undefined
    return offers
  }

  /** @returns false for another path */
  handle(request: IncomingMessage, response: ServerResponse): boolean {
    if (request.url?.startsWith(ROWS_PATH) !== true) return false
    this.#serve(request.url.slice(ROWS_PATH.length), request).then(
      () => response.writeHead(204).end(),
      (error: unknown) => sendError(response, 503, messageOf(error)),
    )
    return true
  }

  async #serve(id: string, request: IncomingMessage): Promise<void> {
    const { config, cluster, salvage, scheduler } = this.#parts
    const read = async (bytesMax: number): Promise<unknown> =>
      JSON.parse((await readBody(request, bytesMax)).toString())
    if (request.headers['x-etcd-cluster-id'] !== hexId(cluster.id)) throw new Error('cluster ID mismatch')
    if (id === '') return void this.#offers?.push(decode((await read(2 * LOST_BYTES_MAX)) as Pairs))
    const peer = cluster.member(parseHexId(id) ?? 0n)
    if (peer === undefined || salvage === undefined) throw new Error(`this member has no rows for ${id}`)
    const loss = (await read(LOSS_BYTES_MAX)) as Omit<Loss, 'gaps'> & { gaps: Pairs }
    const reading = salvage.readGaps(dataPaths(config.dataDir, config.walDir).db, {
      ...loss,
      gaps: decode(loss.gaps),
    })
    await this.#post(peer, '', encode(await scheduler.run(reading, { priority: 'background' })))
  }

  #post(peer: Member, id: string, json: unknown): Promise<void> {
    const { cluster, peerHttp } = this.#parts
    return askPeer(peerHttp, peer, {
      path: ROWS_PATH + id,
      method: 'POST',
      clusterId: cluster.id,
      body: Buffer.from(JSON.stringify(json)),
      timeoutMs: TIMEOUT_MS,
      // The first request waits for the second, and would time out if that one tried a silent URL first.
      isConcurrent: true,
      read: () => undefined,
    })
  }
}
