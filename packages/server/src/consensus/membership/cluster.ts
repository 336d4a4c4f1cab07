import { type ErrorReason, hexId } from '@etcd-ts/api'
import {
  type Member,
  type MemberAttributes,
  attributesJson,
  parseAttributes,
  parseRaftAttributes,
  raftAttributesJson,
} from '@etcd-ts/data-dir'
import { type ParsedSnapshot, V2Code, V2Error, type V2Event, type V2Node, V2Store } from '@etcd-ts/v2store'
import { type Rules, rulesAt } from '../../common/compat/rules.ts'
import { isAtLeast } from '../../common/compat/version.ts'

export type RejectedChange = 'idRemoved' | 'idExists' | 'idNotFound' | 'peerUrlExists' | 'notLearner'

export const rejectionErrors = {
  idRemoved: 'memberNotFound',
  idExists: 'memberExist',
  idNotFound: 'memberNotFound',
  peerUrlExists: 'peerUrlExist',
  notLearner: 'memberNotLearner',
} as const satisfies Record<RejectedChange, ErrorReason>

export type MembershipChange =
  | { readonly kind: 'add'; readonly member: Member }
  | { readonly kind: 'promote'; readonly id: bigint }
  | { readonly kind: 'remove'; readonly id: bigint }
  | { readonly kind: 'update'; readonly id: bigint; readonly peerUrls: readonly string[] }

/** State of an operator-initiated downgrade. `targetVersion` is `X.Y.0` while it is enabled, and otherwise empty. */
export interface DowngradeInfo {
  readonly enabled: boolean
  readonly targetVersion: string
}

const MEMBERS = '/0/members'
export const REMOVED = '/0/removed_members'
const VERSION = '/0/version'

export interface ClusterOptions {
  /** Wall-clock time, from which the v2 store computes the remaining TTL of keys. */
  readonly nowNs?: () => bigint
}

/**
 * The cluster membership, in memory. It is rebuilt at every start from the latest snapshot and the entries after it,
 * so it does not depend on the backend. It is mirrored in the v2 store, which is how snapshots carry it.
 *
 * All methods are deterministic and do no I/O.
 */
export class Cluster {
  readonly id: bigint
  /** The v2 store. Cluster metadata lives under `/0`, next to the keys of the v2 API. */
  readonly v2: V2Store
  readonly #members = new Map<bigint, Member>()
  readonly #removed = new Set<bigint>()
  #version: string | undefined
  #rules = rulesAt()
  /** Stored only in the backend, not in the v2 store. */
  downgrade: DowngradeInfo = { enabled: false, targetVersion: '' }

  constructor(id: bigint, { nowNs = () => 0n }: ClusterOptions = {}) {
    this.id = id
    this.v2 = new V2Store({ nowNs })
  }

  /** The cluster version, `X.Y.0`. Undefined until the first one is committed. */
  get version(): string | undefined {
    return this.#version
  }

  /** What depends on the cluster version. */
  get rules(): Rules {
    return this.#rules
  }

  /** False in a new cluster, which stays at version 3.0 until all of its initial members have started. */
  get isVersionDecided(): boolean {
    return isAtLeast(this.#version, 1)
  }

  /** All members, sorted by id. */
  members(): Member[] {
    return [...this.#members.values()].sort((a, b) => (a.id < b.id ? -1 : 1))
  }

  get size(): number {
    return this.#members.size
  }

  /** All members except `id`, sorted by id. */
  othersThan(id: bigint): Member[] {
    return this.members().filter((member) => member.id !== id)
  }

  /** The voting members, sorted by id. */
  voters(): Member[] {
    return this.members().filter((member) => !member.isLearner)
  }

  learnerCount(): number {
    return this.#members.size - this.voters().length
  }

  member(id: bigint): Member | undefined {
    return this.#members.get(id)
  }

  isLearner(id: bigint): boolean {
    return this.#members.get(id)?.isLearner ?? false
  }

  removedIds(): bigint[] {
    return [...this.#removed].sort((a, b) => (a < b ? -1 : 1))
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id)
  }

  /**
   * Restores the v2 store and the membership from a snapshot (etcd's JSON, or already parsed), and closes all v2
   * watchers.
   *
   * @throws Error if the snapshot has no valid membership
   */
  restoreV2(snapshot: Uint8Array | ParsedSnapshot): void {
    this.v2.restore(snapshot)
    this.recover()
  }

  /** Rebuilds the membership from the v2 store. @throws Error if it has no valid membership */
  recover(): void {
    const { members, removed } = this.#readMembers()
    this.#members.clear()
    this.#removed.clear()
    for (const node of members) {
      const member = memberOf(node)
      this.#members.set(member.id, member)
    }
    for (const node of removed) this.#removed.add(idOf(nameOf(node)))
    this.#version = this.#read(VERSION)?.node.value
    this.#rules = rulesAt(this.#version)
  }

  /** Makes the same v2 reads as etcd, because they are counted in the store's statistics. */
  #readMembers(): { members: readonly V2Node[]; removed: readonly V2Node[] } {
    const members = this.#read(MEMBERS)
    if (members === undefined) return { members: [], removed: [] }
    return { members: members.node.nodes ?? [], removed: this.#read(REMOVED)?.node.nodes ?? [] }
  }

  #read(path: string): V2Event | undefined {
    try {
      return this.v2.get(path, { recursive: true, sorted: true })
    } catch (error) {
      if (error instanceof V2Error && error.code === V2Code.keyNotFound) return undefined
      throw error
    }
  }

  /** Why `change` cannot be applied to the current membership, or undefined if it can. */
  validate(change: MembershipChange): RejectedChange | undefined {
    // etcd reads the v2 store here. The result is not needed, but the read counts in the store's statistics.
    this.#readMembers()
    const id = change.kind === 'add' ? change.member.id : change.id
    if (this.#removed.has(id)) return 'idRemoved'
    switch (change.kind) {
      case 'add':
        if (this.#members.has(id)) return 'idExists'
        return this.#usesAny(change.member.peerUrls, id) ? 'peerUrlExists' : undefined
      case 'promote': {
        const member = this.#members.get(id)
        if (member === undefined) return 'idNotFound'
        return member.isLearner ? undefined : 'notLearner'
      }
      case 'remove':
        return this.#members.has(id) ? undefined : 'idNotFound'
      case 'update':
        if (!this.#members.has(id)) return 'idNotFound'
        return this.#usesAny(change.peerUrls, id) ? 'peerUrlExists' : undefined
    }
  }

  /** Applies a change that has passed `validate`. */
  apply(change: MembershipChange): void {
    switch (change.kind) {
      case 'add':
        this.#members.set(change.member.id, change.member)
        this.v2.create(raftAttributesPath(change.member.id), { value: raftAttributesJson(change.member) })
        return
      case 'promote':
        this.#setRaftAttributes({ ...this.#known(change.id), isLearner: false })
        return
      case 'update':
        this.#setRaftAttributes({ ...this.#known(change.id), peerUrls: change.peerUrls })
        return
      case 'remove':
        this.#members.delete(change.id)
        this.#removed.add(change.id)
        this.v2.delete(`${MEMBERS}/${hexId(change.id)}`, { dir: true, recursive: true })
        this.v2.create(`${REMOVED}/${hexId(change.id)}`, { value: '' })
    }
  }

  #setRaftAttributes(member: Member): void {
    this.#members.set(member.id, member)
    this.v2.update(raftAttributesPath(member.id), { value: raftAttributesJson(member) })
  }

  /**
   * Records the name and client URLs that a member has published.
   *
   * @returns the updated member, or undefined if it has been removed
   * @throws Error if the member never existed, which means that the log is inconsistent
   */
  applyAttributes(id: bigint, attributes: MemberAttributes): Member | undefined {
    if (this.#removed.has(id)) return undefined
    const member = { ...this.#known(id), ...attributes }
    this.#members.set(id, member)
    this.v2.set(`${MEMBERS}/${hexId(id)}/attributes`, { value: attributesJson(attributes) })
    return member
  }

  /** @param version `X.Y.0` */
  applyVersion(version: string): void {
    this.#version = version
    this.#rules = rulesAt(version)
    this.v2.set(VERSION, { value: version })
  }

  #known(id: bigint): Member {
    const member = this.#members.get(id)
    if (member === undefined) throw new Error(`log entry refers to unknown member ${hexId(id)}`)
    return member
  }

  #usesAny(peerUrls: readonly string[], exceptId: bigint): boolean {
    const urls = new Set(peerUrls)
    for (const member of this.#members.values()) {
      if (member.id !== exceptId && member.peerUrls.some((url) => urls.has(url))) return true
    }
    return false
  }
}

function raftAttributesPath(id: bigint): string {
  return `${MEMBERS}/${hexId(id)}/raftAttributes`
}

function nameOf({ key }: V2Node): string {
  return key.slice(key.lastIndexOf('/') + 1)
}

function memberOf(node: V2Node): Member {
  const hex = nameOf(node)
  const values = new Map(node.nodes?.map((child) => [nameOf(child), child.value]))
  const raftAttributes = values.get('raftAttributes')
  if (raftAttributes === undefined) throw new Error(`member ${hex} in the snapshot has no raftAttributes`)
  return {
    id: idOf(hex),
    ...parseRaftAttributes(raftAttributes),
    ...parseAttributes(values.get('attributes') ?? '{}'),
  }
}

function idOf(hex: string): bigint {
  if (!/^[0-9a-f]{1,16}$/.test(hex)) throw new Error(`invalid member id ${hex} in the snapshot`)
  return BigInt(`0x${hex}`)
}
