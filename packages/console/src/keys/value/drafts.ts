/** Unsaved edits. They survive navigation and signing in again, but not a page reload. */
import { signal } from '@preact/signals'
import { compareBytes } from '@etcd-ts/api'
import type { Commands } from '../../commands/command-line.ts'
import { type Format, formatOf, shownAs, writtenAs } from './format.ts'
import { unpack, type Unpacked } from './unpacked.ts'

export interface Version {
  /** Undefined if the key does not exist. */
  readonly value: Uint8Array | undefined
  /** The mod revision, or 0 if the key does not exist. */
  readonly revision: number
}

export interface Draft<Base extends Version> {
  readonly text: string
  readonly format: Format
  /** The version that the edit is based on. Saving is a compare-and-swap against it. */
  readonly base: Base
  /** The decompressed content of `base`, if any. The user edits this, and it is compressed again on save. */
  readonly packed: Unpacked | undefined
  /** Whether the editor shows a diff against `base`, after a conflicting write. */
  readonly isMerge: boolean
  /** Incremented when the text is replaced programmatically, to remount the editor. */
  readonly round: number
}

export interface ValueStore<Base extends Version> {
  /** Writes a value if the key is still at `base`. @returns the new revision, or the conflicting version */
  readonly write: (
    key: string,
    value: Uint8Array,
    base: Base,
  ) => Promise<{ readonly revision: number } | { readonly conflict: Base }>
  readonly commandsFor: (key: string, value: Uint8Array | string, base: Base) => Commands
}

export function originalOf({ format, base, packed }: Omit<Draft<Version>, 'text'>): string {
  return shownAs(format, packed?.content ?? base.value ?? new Uint8Array())
}

export function isChanged(draft: Draft<Version>): boolean {
  return draft.text !== originalOf(draft)
}

/** Converts a draft to another format, keeping its bytes. @throws HexError */
export function reformat<Base extends Version>(draft: Draft<Base>, format: Format): Draft<Base> {
  const text = shownAs(format, writtenAs(draft.format, draft.text))
  return { ...draft, format, text, round: draft.round + 1 }
}

export class Drafts<Base extends Version> {
  readonly all = signal<ReadonlyMap<string, Draft<Base>>>(new Map())
  readonly store: ValueStore<Base>

  constructor(store: ValueStore<Base>) {
    this.store = store
    addEventListener('beforeunload', (event) => {
      if (Array.from(this.all.peek().values()).some(isChanged)) event.preventDefault()
    })
  }

  set(key: string, draft: Draft<Base> | undefined): void {
    const next = new Map(this.all.peek())
    if (draft === undefined) next.delete(key)
    else next.set(key, draft)
    this.all.value = next
  }

  start(key: string, base: Base): void {
    this.#start(key, base, undefined)
  }

  async edit(key: string, base: Base): Promise<void> {
    this.#start(key, base, await packedIn(base))
  }

  #start(key: string, base: Base, packed: Unpacked | undefined): void {
    const format = formatOf(key, packed?.content ?? base.value ?? new Uint8Array())
    const draft = { format, base, packed, isMerge: false, round: 0 }
    this.set(key, { ...draft, text: originalOf(draft) })
  }

  /** Rebases a draft on a conflicting version and shows the diff between them. */
  async rebase(key: string, draft: Draft<Base>, conflict: Base): Promise<void> {
    const packed = await packedIn(conflict)
    const isMerge = conflict.value !== undefined
    this.set(key, { ...draft, base: conflict, packed, isMerge, round: draft.round + 1 })
  }

  /** @returns the new revision, or undefined on a conflict, which opens the merge view @throws EtcdError, HexError */
  async save(key: string, draft: Draft<Base>): Promise<number | undefined> {
    const written = writtenAs(draft.format, draft.text)
    const value = (await draft.packed?.pack?.(written)) ?? written
    const response = await this.store.write(key, value, draft.base)
    if ('conflict' in response && !isSame(response.conflict.value, value)) {
      await this.rebase(key, draft, response.conflict)
      return undefined
    }
    // A conflict with an identical value counts as success: it may be our own write, whose response was lost.
    this.set(key, undefined)
    return 'conflict' in response ? response.conflict.revision : response.revision
  }
}

function isSame(a: Uint8Array | undefined, b: Uint8Array): boolean {
  return a !== undefined && compareBytes(a, b) === 0
}

/** The decompressed content of a value, if it can be compressed back in place. */
async function packedIn({ value }: Version): Promise<Unpacked | undefined> {
  const unpacked = value && (await unpack(value))
  return unpacked?.pack && unpacked
}
