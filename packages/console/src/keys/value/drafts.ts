/** Values that are being written. They stay while one looks at other keys, or signs in again; only the page ends them. */
import { signal } from '@preact/signals'
import { compareBytes } from '@etcd-ts/api'
import type { Commands } from '../../commands/command-line.ts'
import { type Format, formatOf, shownAs, writtenAs } from './format.ts'
import { unpack, type Unpacked } from './unpacked.ts'

/** What a store has for a key. */
export interface Version {
  /** Undefined: there is no such key. */
  readonly value: Uint8Array | undefined
  /** Of the newest change; 0: there is no such key. */
  readonly revision: number
}

export interface Draft<Base extends Version> {
  readonly text: string
  readonly format: Format
  /** What it is to replace: saved only as long as nobody else has changed that. */
  readonly base: Base
  /** What is packed in `base`: that is what one writes, and it is packed again when it is saved. */
  readonly packed: Unpacked | undefined
  /** Whether it is shown beside `base`, which somebody else has written meanwhile. */
  readonly isMerge: boolean
  /** Grows when the text is replaced otherwise than by typing. */
  readonly round: number
}

/** Where drafts are saved. */
export interface ValueStore<Base extends Version> {
  /**
   * Writes a value as long as the key is as it was.
   *
   * @returns the revision of the change, or what somebody else has written meanwhile
   */
  readonly write: (
    key: string,
    value: Uint8Array,
    base: Base,
  ) => Promise<{ readonly revision: number } | { readonly rival: Base }>
  /** What to type for the same. */
  readonly commandsFor: (key: string, value: Uint8Array | string, base: Base) => Commands
}

/** What a draft is to replace, as one reads it. */
export function originalOf({ format, base, packed }: Omit<Draft<Version>, 'text'>): string {
  return shownAs(format, packed?.content ?? base.value ?? new Uint8Array())
}

/** Whether something would be lost with it. */
export function isChanged(draft: Draft<Version>): boolean {
  return draft.text !== originalOf(draft)
}

/** Writes the same value in another format. @throws HexError */
export function reformat<Base extends Version>(draft: Draft<Base>, format: Format): Draft<Base> {
  const text = shownAs(format, writtenAs(draft.format, draft.text))
  return { ...draft, format, text, round: draft.round + 1 }
}

/** The drafts for the keys of a store. */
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

  /** Begins to create a key. */
  start(key: string, base: Base): void {
    this.#start(key, base, undefined)
  }

  /** Begins to change what a key has. */
  async edit(key: string, base: Base): Promise<void> {
    this.#start(key, base, await packedIn(base))
  }

  #start(key: string, base: Base, packed: Unpacked | undefined): void {
    const format = formatOf(key, packed?.content ?? base.value ?? new Uint8Array())
    const draft = { format, base, packed, isMerge: false, round: 0 }
    this.set(key, { ...draft, text: originalOf(draft) })
  }

  /** Shows a draft beside what somebody else has written meanwhile. */
  async meet(key: string, draft: Draft<Base>, rival: Base): Promise<void> {
    const packed = await packedIn(rival)
    const isMerge = rival.value !== undefined
    this.set(key, { ...draft, base: rival, packed, isMerge, round: draft.round + 1 })
  }

  /**
   * Saves a draft, unless somebody else was faster: then both are shown.
   *
   * @returns the revision of the change; undefined when nothing was changed
   * @throws EtcdError, HexError
   */
  async save(key: string, draft: Draft<Base>): Promise<number | undefined> {
    const written = writtenAs(draft.format, draft.text)
    const value = (await draft.packed?.pack?.(written)) ?? written
    const answer = await this.store.write(key, value, draft.base)
    if ('rival' in answer && !isSame(answer.rival.value, value)) {
      await this.meet(key, draft, answer.rival)
      return undefined
    }
    // Ours also after an attempt whose answer was lost; or somebody else has written the same.
    this.set(key, undefined)
    return 'rival' in answer ? answer.rival.revision : answer.revision
  }
}

function isSame(a: Uint8Array | undefined, b: Uint8Array): boolean {
  return a !== undefined && compareBytes(a, b) === 0
}

/** What is packed in a value and can be packed again. */
async function packedIn({ value }: Version): Promise<Unpacked | undefined> {
  const unpacked = value && (await unpack(value))
  return unpacked?.pack && unpacked
}
