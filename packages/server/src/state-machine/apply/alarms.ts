import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import { Code, GrpcError } from '@etcd-ts/grpc'

const BUCKET = 'alarm'
/** Clients can raise alarms for arbitrary member ids and types, and every Status response lists them all. */
const ALARMS_MAX = 1000

/** The cluster's active alarms. Stored in the backend, and cached in memory because every write checks them. */
export class Alarms {
  readonly #backend: Backend
  readonly #active = new Map<string, etcdserverpb.AlarmMember>()
  /** Some member has a NOSPACE alarm. Writes that consume space are rejected. */
  noSpace = false
  /** Some member has a CORRUPT alarm. All writes are rejected. */
  corrupt = false

  constructor(backend: Backend) {
    this.#backend = backend
    this.reload()
  }

  /** Reloads from the backend after a snapshot has replaced it. */
  reload(): void {
    this.#active.clear()
    for (const [key] of this.#backend.range(BUCKET)) {
      const alarm = etcdserverpb.AlarmMember.decode(key.slice())
      this.#active.set(keyOf(alarm), alarm)
    }
    this.#refresh()
  }

  /** The active alarms of `type`; NONE selects all. */
  list(type: number = etcdserverpb.AlarmType.NONE): etcdserverpb.AlarmMember[] {
    return [...this.#active.values()].filter(
      (alarm) => type === etcdserverpb.AlarmType.NONE || alarm.alarm === type,
    )
  }

  isOutOfSpace(memberID: bigint): boolean {
    return this.#active.has(keyOf({ memberID, alarm: etcdserverpb.AlarmType.NOSPACE }))
  }

  isCorrupt(memberID: bigint): boolean {
    return this.#active.has(keyOf({ memberID, alarm: etcdserverpb.AlarmType.CORRUPT }))
  }

  /** Checks a client's request before it is proposed. @throws GrpcError if it would exceed `ALARMS_MAX` */
  checkRoom(request: etcdserverpb.AlarmRequest): void {
    if (request.action !== etcdserverpb.AlarmAction.ACTIVATE) return
    if (this.#active.size < ALARMS_MAX || this.#active.has(keyOf(request))) return
    throw new GrpcError(
      Code.Unknown,
      `etcdserver: too many alarms: ${ALARMS_MAX} are active; disarm some first`,
    )
  }

  /** Idempotent. @returns the alarm */
  activate(memberID: bigint, type: etcdserverpb.AlarmType): etcdserverpb.AlarmMember {
    const alarm = { memberID, alarm: type }
    const known = this.#active.get(keyOf(alarm))
    if (known !== undefined) return known
    this.#active.set(keyOf(alarm), alarm)
    this.#backend.put(BUCKET, etcdserverpb.AlarmMember.encode(alarm), new Uint8Array())
    this.#refresh()
    return alarm
  }

  /** @returns the alarm, or undefined if it was not active */
  deactivate(memberID: bigint, type: etcdserverpb.AlarmType): etcdserverpb.AlarmMember | undefined {
    const alarm = this.#active.get(keyOf({ memberID, alarm: type }))
    if (alarm === undefined) return undefined
    this.#active.delete(keyOf(alarm))
    this.#backend.delete(BUCKET, etcdserverpb.AlarmMember.encode(alarm))
    this.#refresh()
    return alarm
  }

  /** Rejects a write that an alarm forbids. @throws ApiError `corrupt`; `noSpace` if `cost` is positive */
  checkWrite(cost: number): void {
    if (this.corrupt) throw new ApiError('corrupt')
    if (this.noSpace && cost > 0) throw new ApiError('noSpace')
  }

  #refresh(): void {
    this.noSpace = this.list(etcdserverpb.AlarmType.NOSPACE).length > 0
    this.corrupt = this.list(etcdserverpb.AlarmType.CORRUPT).length > 0
  }
}

function keyOf(alarm: etcdserverpb.AlarmMember): string {
  return `${alarm.memberID}/${alarm.alarm}`
}

export function alarmName(type: number): string {
  return Object.entries(etcdserverpb.AlarmType).find(([, value]) => value === type)?.[0] ?? 'UNKNOWN'
}
