import { hexId } from '@etcd-ts/api'
import {
  type Member,
  type MemberAttributes,
  attributesJson,
  parseAttributes,
  parseRaftAttributes,
  raftAttributesJson,
} from '@etcd-ts/data-dir'
import { type ParsedSnapshot, V2Code, V2Error, type V2Event, type V2Node, V2Store } from '@etcd-ts/v2store'

/** Why a committed membership change does not take effect. */
export type RejectedChange =
  'idRemoved' | 'idExists' | 'idNotFound' | 'peerUrlExists' | 'tooManyLearners' | 'notLearner'

/** A committed membership change, decoded. */
export type MembershipChange =
  | { readonly kind: 'add'; readonly member: Member }
  | { readonly kind: 'promote'; readonly id: bigint }
  | { readonly kind: 'remove'; readonly id: bigint }
  | { readonly kind: 'update'; readonly id: bigint; readonly peerUrls: readonly string[] }

/** A downgrade that an operator has begun, so that members of `targetVersion` (`X.Y.0`) may join. */
export interface DowngradeInfo {
  readonly enabled: boolean
  readonly targetVersion: string
}

const MEMBERS = '/0/members'
const REMOVED = '/0/removed_members'
const VERSION = '/0/version'

/** The default of `--max-learners`. */
const LEARNERS_MAX = 1

export interface ClusterOptions {
  /** Must be the same on all members, or they apply the log differently. */
  readonly learnersMax?: number
  /** The time of day, from which the v2 store computes the remaining life of keys. */
  readonly nowNs?: () => bigint
}

/**
 * The members of the cluster, in memory. Every start rebuilds the list from the newest snapshot and the log entries after it,
 * so it is right whatever the backend holds. The v2 store holds it, too, and its snapshots carry it.
 *
 * All methods are deterministic functions of the log; none does I/O.
 */
export class Cluster {
  readonly id: bigint
  /** The v2 store: the cluster's own data under `/0`, and the keys of the v2 API beside it. */
  readonly v2: V2Store
  readonly #members = new Map<bigint, Member>()
  readonly #removed = new Set<bigint>()
  readonly #learnersMax: number
  #version: string | undefined
  /** Stored only in the backend, not in the v2 store. */
  downgrade: DowngradeInfo = { enabled: false, targetVersion: '' }

  constructor(id: bigint, { learnersMax = LEARNERS_MAX, nowNs = () => 0n }: ClusterOptions = {}) {
    this.id = id
    this.v2 = new V2Store({ nowNs })
    this.#learnersMax = learnersMax
  }

  /** The cluster's version, `X.Y.0`; undefined until the first one is decided. */
  get version(): string | undefined {
    return this.#version
  }

  /** All members, by ascending id. */
  members(): Member[] {
    return [...this.#members.values()].sort((a, b) => (a.id < b.id ? -1 : 1))
  }

  /** All members but one, by ascending id. */
  othersThan(id: bigint): Member[] {
    return this.members().filter((member) => member.id !== id)
  }

  /** The members with a vote, by ascending id. */
  voters(): Member[] {
    return this.members().filter((member) => !member.isLearner)
  }

  member(id: bigint): Member | undefined {
    return this.#members.get(id)
  }

  /** Whether `id` is a member without a vote. */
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
   * Replaces everything by the v2 store of a snapshot, in etcd's JSON or parsed, and ends the watchers of the v2 store.
   * @throws Error when the snapshot holds no membership
   */
  restoreV2(snapshot: string | ParsedSnapshot): void {
    this.v2.restore(snapshot)
    this.recover()
  }

  /** Reads the membership from the v2 store. @throws Error when it holds none */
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
  }

  /** Reads the members from the v2 store in as many steps as etcd, because the store's statistics count them. */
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

  /** The reason why `change` may not take effect now, or undefined. */
  validate(change: MembershipChange): RejectedChange | undefined {
    // Members of etcd read the v2 store here. The answer is the same, but the read counts in its statistics.
    this.#readMembers()
    const id = change.kind === 'add' ? change.member.id : change.id
    if (this.#removed.has(id)) return 'idRemoved'
    switch (change.kind) {
      case 'add':
        if (this.#members.has(id)) return 'idExists'
        if (this.#usesAny(change.member.peerUrls, id)) return 'peerUrlExists'
        return change.member.isLearner && this.#learners() >= this.#learnersMax
          ? 'tooManyLearners'
          : undefined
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

  /** Applies a change that `validate` accepts. */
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
   * Takes over the name and client URLs that a member has published.
   * @returns the changed member, or undefined when it has been removed
   * @throws Error when there has never been such a member: the log contradicts itself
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
    this.v2.set(VERSION, { value: version })
  }

  #known(id: bigint): Member {
    const member = this.#members.get(id)
    if (member === undefined) throw new Error(`the log changes member ${hexId(id)}, which does not exist`)
    return member
  }

  #learners(): number {
    let count = 0
    for (const { isLearner } of this.#members.values()) if (isLearner) count++
    return count
  }

  #usesAny(peerUrls: readonly string[], exceptId: bigint): boolean {
    for (const member of this.#members.values()) {
      if (member.id !== exceptId && member.peerUrls.some((url) => peerUrls.includes(url))) return true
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
  if (raftAttributes === undefined) throw new Error(`the snapshot holds member ${hex} without raftAttributes`)
  return {
    id: idOf(hex),
    ...parseRaftAttributes(raftAttributes),
    ...parseAttributes(values.get('attributes') ?? '{}'),
  }
}

function idOf(hex: string): bigint {
  if (!/^[0-9a-f]{1,16}$/.test(hex)) throw new Error(`the snapshot holds a member with the invalid id ${hex}`)
  return BigInt(`0x${hex}`)
}
