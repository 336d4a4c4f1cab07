import assert from 'node:assert/strict'
import { etcdserverpb, mvccpb, textOf } from '@etcd-ts/api'
import type { Clock, Task } from '@etcd-ts/platform'
import type { RunningMember } from '../running-member.ts'

const EVERYTHING = etcdserverpb.RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) })

export interface StoredKey {
  readonly key: string
  readonly value: string
  readonly created: number
  readonly revision: number
  readonly lease: bigint
}

interface State {
  /** When the first member applied the revision. */
  readonly appliedMs: number
  readonly keys: readonly StoredKey[]
}

/**
 * The keys of a simulated cluster at every revision. They are read inside the members, so the history does not depend
 * on the client, and compactions do not shorten it.
 */
export class StoreHistory {
  readonly #clock: Clock
  /** By revision. A new store has revision 1. */
  readonly #states: State[] = [0, 1].map(() => ({ appliedMs: 0, keys: [] }))

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get revision(): number {
    return this.#states.length - 1
  }

  /** Records each revision that this member is the first to apply. */
  follow(running: RunningMember): void {
    const { applier, store } = running.member.parts
    const record = (): void => {
      if (running.isOver || store.revision <= this.revision) return
      assert.equal(store.revision, this.revision + 1)
      const keys = store.range(EVERYTHING).kvs.map((bytes) => {
        const { key, value, createRevision, modRevision, lease } = mvccpb.KeyValue.decode(bytes)
        return {
          key: textOf(key),
          value: textOf(value),
          created: createRevision,
          revision: modRevision,
          lease,
        }
      })
      keys.sort((a, b) => a.created - b.created)
      this.#states.push({ appliedMs: this.#clock.monotonicMs(), keys })
    }
    const apply = applier.apply.bind(applier)
    applier.apply = function* (entries): Task<void> {
      for (const entry of entries) {
        yield* apply([entry])
        record()
      }
    }
  }

  /** Forgets the revisions after `revision`. */
  rewind(revision: number): void {
    this.#states.length = revision + 1
  }

  /** The revisions from `first` to the current one. */
  revisions(first: number): number[] {
    return [...this.#states.keys()].slice(first)
  }

  appliedMs(revision: number): number {
    return this.#states[revision]!.appliedMs
  }

  get(key: string, revision = this.revision): StoredKey | undefined {
    return this.#states[revision]!.keys.find((stored) => stored.key === key)
  }

  /** The keys with a prefix, oldest first. */
  list(prefix: string, revision = this.revision): StoredKey[] {
    return this.#states[revision]!.keys.filter(({ key }) => key.startsWith(prefix))
  }

  keys(prefix: string): string[] {
    return this.list(prefix).map(({ key }) => key)
  }

  /** The keys with a prefix that a revision deleted, as they were before. */
  deletedAt(prefix: string, revision: number): StoredKey[] {
    return this.list(prefix, revision - 1).filter(({ key }) => this.get(key, revision) === undefined)
  }

  /** Every put of a key with a prefix, oldest first. */
  puts(prefix: string): StoredKey[] {
    return this.#states.flatMap(({ keys }, at) => {
      return keys.filter(({ key, revision }) => revision === at && key.startsWith(prefix))
    })
  }

  /** The first revision after `revision` that changed a key with a prefix, if there is one. */
  nextChange(prefix: string, revision: number): number | undefined {
    const { length } = this.list(prefix, revision)
    return this.revisions(revision + 1).find((later) => {
      const keys = this.list(prefix, later)
      return keys.length !== length || keys.some((stored) => stored.revision === later)
    })
  }

  /** The revision that deleted the key that was created at `created`, or undefined if it still exists. */
  deletion(key: string, created: number): number | undefined {
    if (this.get(key)?.created === created) return undefined
    let revision = created
    while (this.get(key, revision)?.created === created) revision++
    return revision
  }
}
