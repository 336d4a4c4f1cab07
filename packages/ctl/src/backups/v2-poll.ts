import { ApiError } from '@etcd-ts/api'
import { RpcError } from '@etcd-ts/client'
import type { V2Changes } from '@etcd-ts/data-dir'
import { Code } from '@etcd-ts/grpc/call'
import { TIMER_MS_MAX, systemClock } from '@etcd-ts/platform'
import { logLine } from '../connection/environment.ts'
import type { Keeping } from './keeping.ts'
import { OtherClusterError, checkCluster } from './one-cluster.ts'

/** Calls are spread over the members, and share their turns with others. This many reach each member in practice. */
const ATTEMPTS_PER_ENDPOINT = 3

const ADVICE = 'pass the URL of a member of etcd-ts 2 in --endpoints, or upgrade the gRPC proxy'

/** The v2 store is behind the backups, so the cluster has been restored, even if its v3 data does not show that. */
export class V2WentBackError extends OtherClusterError {}

/** Fetches the changes of the v2 store, which no watch reports. Members of etcd cannot supply them. */
export class V2Poll {
  readonly #keeping: Keeping
  #isUnimplemented = false
  #hasReported = false

  constructor(keeping: Keeping) {
    this.#keeping = keeping
  }

  /**
   * Returns what the backups lack, if anything.
   *
   * @param options `whole` requests the whole store. Default: false
   * @throws ApiError, RpcError, OtherClusterError
   */
  async poll({ whole = false } = {}): Promise<V2Changes | undefined> {
    const { client, writer, signal } = this.#keeping
    if (this.#isUnimplemented && writer.v2Index === 0) return undefined
    let failure: unknown
    for (let left = ATTEMPTS_PER_ENDPOINT * client.endpoints.length; left > 0;) {
      try {
        const changes = await this.#request(whole)
        this.#isUnimplemented = false
        return changes
      } catch (error) {
        if (signal.aborted || error instanceof OtherClusterError) throw error
        const isUnimplemented = error instanceof RpcError && error.code === Code.Unimplemented
        if (!isUnimplemented) failure = error
        // Other failures may take a timeout each.
        left -= isUnimplemented ? 1 : ATTEMPTS_PER_ENDPOINT
      }
    }
    if (failure !== undefined) throw failure
    this.#isUnimplemented = true
    if (writer.v2Index > 0) this.reportIfUnimplemented()
    return undefined
  }

  /** For a cluster that is known to have v2 data. Its v3 changes must still be saved, so this is no failure. */
  reportIfUnimplemented(): void {
    if (!this.#isUnimplemented || this.#hasReported) return
    this.#hasReported = true
    logLine(this.#keeping.io, 'error', 'changes of v2 keys are not being saved', { advice: ADVICE })
  }

  /** The timeout applies to each response, because the whole store may take long. */
  async #request(whole: boolean): Promise<V2Changes | undefined> {
    const { client, writer, timeoutMs, signal } = this.#keeping
    const end = new AbortController()
    const abort = (): void => end.abort()
    const startTimer = () => systemClock.setTimer(Math.min(timeoutMs, TIMER_MS_MAX), abort)
    signal.throwIfAborted()
    signal.addEventListener('abort', abort)
    let timer = startTimer()
    const saved = writer.v2Index
    const blobs: Uint8Array[] = []
    let changes: V2Changes | undefined
    try {
      const responses = client.maintenance.v2Changes({ afterIndex: saved, whole }, end.signal)
      for await (const { header, afterIndex, index, blob } of responses) {
        timer.cancel()
        checkCluster(this.#keeping, header)
        if (index < saved) throw new V2WentBackError()
        blobs.push(blob)
        changes = { afterIndex, index, blobs }
        timer = startTimer()
      }
      return changes
    } catch (error) {
      throw end.signal.aborted && !signal.aborted ? new ApiError('contextDeadlineExceeded') : error
    } finally {
      timer.cancel()
      signal.removeEventListener('abort', abort)
    }
  }
}
