import { etcdserverpb } from '@etcd-ts/api'
import type { CallOptions, Caller } from './caller.ts'
import { responsesTo } from './server-stream.ts'

const { AlarmAction, AlarmResponse, MaintenanceService } = etcdserverpb

/** Gives the caller of one endpoint. */
export type CallerAt = (endpoint: string) => Caller

/** Maintenance of members. Calls that concern one member take its endpoint. */
export class MaintenanceClient {
  readonly #caller: Caller
  readonly #at: CallerAt

  constructor(caller: Caller, at: CallerAt) {
    this.#caller = caller
    this.#at = at
  }

  /** How a member is. */
  status(endpoint: string, options?: CallOptions): Promise<etcdserverpb.StatusResponse> {
    return this.#at(endpoint).call(MaintenanceService.Status, {}, 'repeatable', options)
  }

  /** Hash over the keys and their history up to `revision`; 0n stands for the newest. */
  hashKv(endpoint: string, revision: bigint, options?: CallOptions): Promise<etcdserverpb.HashKVResponse> {
    return this.#at(endpoint).call(MaintenanceService.HashKV, { revision }, 'repeatable', options)
  }

  /** Gives free space of a member's database back to the disk; the member answers nobody meanwhile. */
  defragment(endpoint: string, options?: CallOptions): Promise<etcdserverpb.DefragmentResponse> {
    return this.#at(endpoint).call(MaintenanceService.Defragment, {}, 'once', options)
  }

  /** The database of a member, as `etcdctl snapshot save` writes it to a file. @throws ApiError, RpcError */
  async *snapshot(
    endpoint: string,
    options?: Pick<CallOptions, 'signal'>,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const { blob } of responsesTo(this.#at(endpoint), MaintenanceService.Snapshot, {}, options))
      yield blob
  }

  /** Transfers the leadership from the member at `endpoint`, which must be the leader, to the member `targetID`. */
  moveLeader(
    endpoint: string,
    targetID: bigint,
    options?: CallOptions,
  ): Promise<etcdserverpb.MoveLeaderResponse> {
    return this.#at(endpoint).call(MaintenanceService.MoveLeader, { targetID }, 'repeatable', options)
  }

  /** Checks, begins or cancels a downgrade of the cluster to the version `major.minor` of the request. */
  downgrade(
    request: etcdserverpb.DowngradeRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.DowngradeResponse> {
    return this.#caller.call(MaintenanceService.Downgrade, request, 'once', options)
  }

  /** The active alarms of all members. */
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

  /** Clears every active alarm, with one call each. The answer lists them and has no header. */
  async disarmAll(options?: CallOptions): Promise<etcdserverpb.AlarmResponse> {
    const cleared = AlarmResponse.create()
    for (const alarm of (await this.alarms(options)).alarms) {
      cleared.alarms.push(...(await this.disarm(alarm, options)).alarms)
    }
    return cleared
  }
}
