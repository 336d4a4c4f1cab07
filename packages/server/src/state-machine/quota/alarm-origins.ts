/**
 * Which NOSPACE alarms a quota has raised, as opposed to an operator.
 *
 * The replicated state is etcd's, and does not record that. The log entry does: its header names `QUOTA_REQUESTER`,
 * which etcd ignores. What a member has seen in the log survives a restart in an optional file:
 *
 *     {"index":<the last applied entry>,"members":["<member id in hex>"]}
 *
 * The file is rewritten before each commit of the backend, and is ignored if the backend is ahead of it. So a failed
 * write, or a release that does not know the file, can lose an origin but never falsify one.
 */
import { join } from 'node:path'
import { JsonNumber, type JsonValue, etcdserverpb, hexId, parseHexId, parseJson } from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import type { ConsistentIndex } from '@etcd-ts/backend'
import { jsonFields } from '@etcd-ts/data-dir'
import { type Disk, HintFile, messageOf } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'

/** No client can pose as it: the auth revision of a real user is positive. */
export const QUOTA_REQUESTER: Requester = { user: 'etcd-ts quota', authRevision: 0 }

/** The members whose NOSPACE alarm is known to come from a quota, once the entry `index` has been applied. */
export interface KnownOrigins {
  readonly index: number
  readonly members: readonly bigint[]
}

export interface AlarmOriginsParts {
  readonly alarms: { isOutOfSpace(memberId: bigint): boolean }
  /** The backend's consistent index at startup. */
  readonly consistent: ConsistentIndex
  readonly memberDirectory: string
  readonly disk: Disk
  readonly logger: Logger
}

/** Local knowledge that may be incomplete, so it never affects the result of an apply. */
export class AlarmOrigins {
  readonly #parts: AlarmOriginsParts
  readonly #path: string
  readonly #file: HintFile
  readonly #byQuota = new Set<bigint>()
  #changedIndex: number
  /** Undefined while there is no file, and NaN after a failure to save it. */
  #savedIndex: number | undefined
  #hasFailedToSave = false

  constructor(parts: AlarmOriginsParts) {
    this.#parts = parts
    this.#path = join(parts.memberDirectory, 'quota-alarms.json')
    this.#changedIndex = parts.consistent.index
    this.#file = new HintFile(parts.disk, this.#path, (error) => this.#failedToSave(error))
    this.#load()
  }

  /** No applied entry after this one has raised or disarmed a NOSPACE alarm. */
  get changedIndex(): number {
    return this.#changedIndex
  }

  get byQuota(): ReadonlySet<bigint> {
    return this.#byQuota
  }

  /** Call it just before the request is applied. An operator's alarm stays one, whichever was raised first. */
  applying(request: etcdserverpb.AlarmRequest, requester: Requester | undefined, index: number): void {
    if (!changesNoSpace(request)) return
    const { action, memberID } = request
    this.#changedIndex = index
    const isByQuota = requester?.user === QUOTA_REQUESTER.user && requester.authRevision === 0
    if (action !== etcdserverpb.AlarmAction.ACTIVATE || !isByQuota) this.#byQuota.delete(memberID)
    else if (!this.#parts.alarms.isOutOfSpace(memberID)) this.#byQuota.add(memberID)
  }

  /** A snapshot has replaced the entries up to `index`, which may include an operator's alarm. */
  skippedTo(index: number): void {
    this.#changedIndex = index
    this.#byQuota.clear()
  }

  /**
   * Adopts what a peer or the file knows, unless the alarms may have changed since. If it is ahead of this member,
   * the entries in between correct any difference, and no alarm is disarmed before they are applied.
   */
  learn({ index, members }: KnownOrigins): void {
    if (index < this.#changedIndex) return
    for (const id of members) if (this.#parts.alarms.isOutOfSpace(id)) this.#byQuota.add(id)
  }

  /** Await it before the backend commits the entries up to `index`. Does nothing while there is no such alarm. */
  save(index: number): Promise<void> {
    const wantedIndex = this.#byQuota.size > 0 ? index : undefined
    if (wantedIndex !== this.#savedIndex) {
      const members = [...this.#byQuota]
      this.#file.save(members.length > 0 ? JSON.stringify(originsToJson({ index, members })) : undefined)
      this.#savedIndex = wantedIndex
    }
    return this.#file.saved
  }

  #failedToSave(error: unknown): void {
    // The next commit tries again. Without the file, a restart would leave the alarm to an operator.
    this.#savedIndex = NaN
    if (this.#hasFailedToSave) return
    this.#hasFailedToSave = true
    this.#parts.logger.warn('failed to save the origin of the alarms', {
      path: this.#path,
      error: messageOf(error),
    })
  }

  #load(): void {
    const { disk, logger } = this.#parts
    try {
      if (!disk.exists(this.#path)) return
      this.#savedIndex = 0
      this.learn(originsFromJson(parseJson(Buffer.from(disk.readFile(this.#path)).toString('utf8'))))
    } catch (error) {
      logger.warn('failed to read the origin of the alarms', { path: this.#path, error: messageOf(error) })
    }
  }
}

export function changesNoSpace({ action, alarm }: etcdserverpb.AlarmRequest): boolean {
  const { ACTIVATE, DEACTIVATE } = etcdserverpb.AlarmAction
  return alarm === etcdserverpb.AlarmType.NOSPACE && (action === ACTIVATE || action === DEACTIVATE)
}

export function originsToJson({ index, members }: KnownOrigins): object {
  return { index, members: members.map((id) => hexId(id)) }
}

/** @throws Error if the value is malformed */
export function originsFromJson(value: JsonValue | undefined): KnownOrigins {
  const { index, members } = jsonFields(value)
  if (!(index instanceof JsonNumber) || !Array.isArray(members)) throw new Error('invalid list of alarms')
  return {
    index: Number(index.text),
    members: members.flatMap((hex) => (typeof hex === 'string' ? (parseHexId(hex) ?? []) : [])),
  }
}
