import { etcdserverpb, etcdts } from '@etcd-ts/api'
import type { CallOptions, Caller } from '../caller.ts'
import { responsesTo } from '../server-stream.ts'

const { AlarmAction, AlarmResponse, MaintenanceService } = etcdserverpb

/** Returns the caller for a single endpoint. */
export type CallerAt = (endpoint: string) => Caller

/** The Maintenance service. Methods that address a single member take its endpoint. */
export class MaintenanceClient {
  readonly #caller: Caller
  readonly #at: CallerAt

  constructor(caller: Caller, at: CallerAt) {
    this.#caller = caller
    this.#at = at
  }

  /** Returns a member's version, database size, leader and Raft state. */
  status(endpoint: string, options?: CallOptions): Promise<etcdserverpb.StatusResponse> {
    return this.#at(endpoint).call(MaintenanceService.Status, {}, 'repeatable', options)
  }

  /** Returns the hash of a member's key history up to `revision`; `0n` means the current revision. */
  hashKv(endpoint: string, revision: bigint, options?: CallOptions): Promise<etcdserverpb.HashKVResponse> {
    return this.#at(endpoint).call(MaintenanceService.HashKV, { revision }, 'repeatable', options)
  }

  /**
   * Defragments a member's database, returning free space to the file system. The member may block requests until it
   * has finished.
   */
  defragment(endpoint: string, options?: CallOptions): Promise<etcdserverpb.DefragmentResponse> {
    return this.#at(endpoint).call(MaintenanceService.Defragment, {}, 'once', options)
  }

  /**
   * Streams a snapshot of a member's database, followed by its SHA-256: the file that `etcdctl snapshot save` writes.
   *
   * @param options `onVersion` receives the snapshot's storage version, such as `3.7.0`. There is none below cluster version 3.6.
   * @throws ApiError or RpcError if the stream breaks
   */
  async *snapshot(
    endpoint: string,
    options?: Pick<CallOptions, 'signal'> & { readonly onVersion?: (version: string) => void },
  ): AsyncGenerator<Uint8Array, void, undefined> {
    let isFirst = true
    for await (const { blob, version } of responsesTo(
      this.#at(endpoint),
      MaintenanceService.Snapshot,
      {},
      { ...options, readsV2: true },
    )) {
      if (isFirst && version !== '') options?.onVersion?.(version)
      isFirst = false
      yield blob
    }
  }

  /** @internal For continuous backups. With etcd, it fails with the code `Unimplemented`. */
  v2Changes(
    request: etcdts.V2ChangesRequestInit,
    signal: AbortSignal,
  ): AsyncGenerator<etcdts.V2ChangesResponse, void, undefined> {
    const options = { signal, requireLeader: true, readsV2: true }
    return responsesTo(this.#caller, etcdts.BackupService.V2Changes, request, options)
  }

  /** Transfers leadership from the member at `endpoint`, which must be the leader, to the member `targetID`. */
  moveLeader(
    endpoint: string,
    targetID: bigint,
    options?: CallOptions,
  ): Promise<etcdserverpb.MoveLeaderResponse> {
    return this.#at(endpoint).call(MaintenanceService.MoveLeader, { targetID }, 'repeatable', options)
  }

  /** Validates, enables or cancels a downgrade of the cluster to the `major.minor` version in the request. */
  downgrade(
    request: etcdserverpb.DowngradeRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.DowngradeResponse> {
    return this.#caller.call(MaintenanceService.Downgrade, request, 'once', options)
  }

  /** Lists the active alarms of all members. */
  alarms(options?: CallOptions): Promise<etcdserverpb.AlarmResponse> {
    const request = { action: AlarmAction.GET }
    return this.#caller.call(MaintenanceService.Alarm, request, 'repeatable', options)
  }

  /** Clears one alarm of one member. */
  disarm(
    { memberID, alarm }: etcdserverpb.AlarmMemberInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AlarmResponse> {
    const request = { action: AlarmAction.DEACTIVATE, memberID, alarm }
    return this.#caller.call(MaintenanceService.Alarm, request, 'repeatable', options)
  }

  /** Clears all active alarms, with one request each. The response lists them and has no header. */
  async disarmAll(options?: CallOptions): Promise<etcdserverpb.AlarmResponse> {
    const cleared = AlarmResponse.create()
    for (const alarm of (await this.alarms(options)).alarms) {
      cleared.alarms.push(...(await this.disarm(alarm, options)).alarms)
    }
    return cleared
  }
}
