/**
 * A restored cluster has the same IDs and the same first log entries as an empty one with the same flags, so Raft takes
 * members that started from different data for replicas. The bootstrap record describes the data to which a member's
 * log is applied, and the member accepts entries only from a leader with the same record.
 *
 * @see docs/internals/decisions/0018-restored-directories.md
 */
import { join } from 'node:path'
import { hexId } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import { isOfRestore } from '@etcd-ts/data-dir'
import type { MvccStore } from '@etcd-ts/mvcc'
import { type Disk, crc32c, writeDurably } from '@etcd-ts/platform'
import { type Message, MessageType } from '@etcd-ts/raft'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import type { WaitingWrites } from '../../consensus/raft/waiting-writes.ts'
import type { OpenStorage } from './open-storage.ts'

export interface BootstrapRecordParts extends Pick<
  OpenStorage,
  'memberId' | 'cluster' | 'backend' | 'log' | 'memberDirectory'
> {
  readonly store: Pick<MvccStore, 'hashKv'>
  readonly authStore: Pick<AuthStore, 'revision' | 'isEnabled'>
  readonly disk: Disk
  readonly dataWrites: Pick<WaitingWrites, 'retry'>
  readonly tasks: Pick<Tasks, 'fail'>
}

/** What `describeData` returns for a new store. Records are compared as text, also between releases. */
const EMPTY =
  'revision=1 kv-hash=1084519789 compact-revision=-1 auth=off auth-revision=1 lease-hash=0 alarm-hash=0'
const DISCARDED = 'none'

export class BootstrapRecord {
  readonly #parts: BootstrapRecordParts
  readonly #path: string
  /** The file starts with these IDs, because it can outlast an identity. */
  readonly #owner: string
  #text: string | undefined
  #isUnsaved = false

  constructor(parts: BootstrapRecordParts) {
    this.#parts = parts
    this.#path = join(parts.memberDirectory, 'bootstrap-record')
    this.#owner = `${hexId(parts.cluster.id)} ${hexId(parts.memberId)}\n`
  }

  /** Undefined if the log continues from a later snapshot, or if etcd or etcd-ts 0.1.0 first ran on restored data. */
  get text(): string | undefined {
    return this.#text
  }

  /** Must finish before the member receives a message. */
  async load(): Promise<void> {
    const { log } = this.#parts
    const start = log.base
    if (start.index > 0 && !isOfRestore(start)) return
    if (start.index > 0 && log.last.term === start.term) {
      this.#text = await describeData(this.#parts)
      this.#isUnsaved = this.#text !== this.#read()
      return
    }
    const stored = this.#read()
    if (stored !== DISCARDED) this.#text = start.index === 0 ? EMPTY : stored
  }

  /** Must finish before the member appends an entry: after that, the record cannot be computed again. */
  async save(): Promise<void> {
    if (this.#isUnsaved) await this.#write()
  }

  /** A snapshot has replaced the log and the data. */
  forget(): void {
    this.#text = undefined
  }

  /** A peer's data will replace the member's own, but the log stays. */
  async discard(): Promise<void> {
    if (this.#text === undefined) return
    this.forget()
    await this.#write()
  }

  /**
   * Stops the member if `message` would make it a follower of a leader that started from other data.
   *
   * @param theirs the record that the sender announced on the message's connection
   * @returns whether Raft may have the message
   */
  admits({ type, from, index, logTerm }: Message, theirs: string | undefined): boolean {
    const own = this.#text
    if (type !== MessageType.MsgApp || own === undefined || theirs === undefined || theirs === own)
      return true
    const { log } = this.#parts
    // An append that Raft rejects may lead to a snapshot, which makes the members agree.
    if (log.isInstalling || (index >= log.committed && !log.has(index, logTerm))) return true
    this.#parts.tasks.fail(
      new Error(
        `this member and its leader ${hexId(from)} started from different data: this member from [${own}], the leader from [${theirs}]. ` +
          'All members of a cluster must be restored from the same snapshot, or none. Either may have the right data, ' +
          'so copy this data directory before the member starts again, and see docs/operations/backup.md#members-that-started-from-different-data',
      ),
    )
    return false
  }

  #read(): string | undefined {
    const { disk } = this.#parts
    if (!disk.exists(this.#path)) return undefined
    const content = Buffer.from(disk.readFile(this.#path)).toString()
    const [, text = ''] = content.split('\n')
    // A corrupt record would stop members that agree.
    return content === this.#contentOf(text) ? text : undefined
  }

  #contentOf(text: string): string {
    return `${this.#owner}${text}\n${crc32c(Buffer.from(text))}\n`
  }

  #write(): Promise<void> {
    const { disk, dataWrites } = this.#parts
    const content = Buffer.from(this.#contentOf(this.#text ?? DISCARDED))
    return dataWrites.retry(() => writeDurably(disk, this.#path, content))
  }
}

/** Besides the keys, covers what else decides whether a later entry succeeds. */
async function describeData({ store, backend, authStore }: BootstrapRecordParts): Promise<string> {
  const { revision, hash, compactRevision } = await store.hashKv(0n)
  const hashKeys = (bucket: 'lease' | 'alarm'): number => {
    let crc = 0
    backend.scan(bucket, new Uint8Array(), undefined, (key) => {
      crc = crc32c(key, 0, key.length, crc)
      return true
    })
    return crc
  }
  return (
    `revision=${revision} kv-hash=${hash} compact-revision=${compactRevision} auth=${authStore.isEnabled ? 'on' : 'off'} ` +
    `auth-revision=${authStore.revision} lease-hash=${hashKeys('lease')} alarm-hash=${hashKeys('alarm')}`
  )
}
