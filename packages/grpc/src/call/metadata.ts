import { base64Bytes, base64Text } from '@etcd-ts/platform/bytes'
import { HeaderField, isPseudo } from '../http2/hpack/header-field.ts'
import type { Metadata } from './service.ts'

/** Whether a metadata key has binary values, which are base64-encoded on the wire. */
export function isBinaryName(name: string): boolean {
  return name.endsWith('-bin')
}

/** Decodes a `-bin` value. If several are joined by commas, returns the first. */
function decodeBinary(value: string): Uint8Array {
  const comma = value.indexOf(',')
  return base64Bytes(comma < 0 ? value : value.slice(0, comma))
}

/** Encodes a `-bin` value without padding, as the gRPC protocol recommends. */
export function encodeBinary(bytes: Uint8Array): string {
  return base64Text(bytes).replace(/=+$/, '')
}

/** Metadata as an ordered list of header fields. Keys may repeat. */
export class MetadataList implements Metadata {
  static readonly empty: Metadata = new MetadataList()

  readonly #fields: HeaderField[]

  constructor(fields: HeaderField[] = []) {
    this.#fields = fields
  }

  /** The fields of a decoded header block, excluding pseudo-headers. */
  static ofBlock(fields: readonly HeaderField[], count: number): MetadataList {
    const kept: HeaderField[] = []
    for (let i = 0; i < count; i++) if (!isPseudo(fields[i]!.kind)) kept.push(fields[i]!)
    return new MetadataList(kept)
  }

  /** @throws TypeError see `add` */
  static from(pairs: Readonly<Record<string, string | Uint8Array>>): MetadataList {
    const list = new MetadataList()
    for (const [name, value] of Object.entries(pairs)) list.add(name, value)
    return list
  }

  /**
   * Appends an entry. `-bin` keys take bytes, all others strings.
   * @throws TypeError if the value has the wrong type, or the key or value is not valid in HTTP/2
   */
  add(name: string, value: string | Uint8Array): this {
    const lower = name.toLowerCase()
    if (isBinaryName(lower) !== (typeof value !== 'string'))
      throw new TypeError(`metadata ${lower}: -bin names have bytes, others have text`)
    const field = new HeaderField(lower, typeof value === 'string' ? value : encodeBinary(value))
    if (!field.valid || isPseudo(field.kind)) throw new TypeError(`metadata ${lower}: not a valid header`)
    this.#fields.push(field)
    return this
  }

  get(name: string): string | undefined {
    for (const field of this.#fields) if (field.name === name) return field.value
    return undefined
  }

  getBinary(name: string): Uint8Array | undefined {
    const value = this.get(name)
    return value === undefined ? undefined : decodeBinary(value)
  }

  entries(): IterableIterator<readonly [name: string, value: string]> {
    return this.#fields.map(({ name, value }) => [name, value] as const).values()
  }
}
