/** A reader for DER (ITU-T X.690), in which each value is a tag, a length and content that may hold nested values. */

export const Tag = {
  Boolean: 0x01,
  Integer: 0x02,
  BitString: 0x03,
  OctetString: 0x04,
  ObjectId: 0x06,
  UtcTime: 0x17,
  GeneralizedTime: 0x18,
  Sequence: 0x30,
  Set: 0x31,
} as const

export interface DerValue {
  readonly tag: number
  /** Excludes the tag and length. */
  readonly content: Buffer
  /** Includes the tag and length. */
  readonly bytes: Buffer
}

export function expectDer(isWellFormed: boolean): asserts isWellFormed {
  if (!isWellFormed) throw new Error('invalid DER encoding')
}

/** Reads values in order. Every method throws if the next value is malformed or has another type. */
export class DerReader {
  #rest: Buffer

  constructor(bytes: Buffer) {
    this.#rest = bytes
  }

  /** Undefined at the end of input. */
  get nextTag(): number | undefined {
    return this.#rest[0]
  }

  isNext(tag: number): boolean {
    return this.nextTag === tag
  }

  /** @param tag the expected tag; default: any */
  read(tag = this.nextTag): DerValue {
    const rest = this.#rest
    expectDer(tag !== undefined && rest.length >= 2 && rest[0] === tag && (tag & 0x1f) !== 0x1f)
    let start = 2
    let length = rest[1]!
    if (length >= 0x80) {
      start += length - 0x80
      expectDer(start > 2 && start <= 6 && start <= rest.length && rest[2] !== 0)
      length = rest.readUIntBE(2, start - 2)
      expectDer(length >= 0x80)
    }
    const end = start + length
    expectDer(end <= rest.length)
    this.#rest = rest.subarray(end)
    return { tag, content: rest.subarray(start, end), bytes: rest.subarray(0, end) }
  }

  optional(tag: number): DerValue | undefined {
    return this.isNext(tag) ? this.read() : undefined
  }

  /** Consumes the next value, and returns a reader for its content. */
  enter(tag: number = Tag.Sequence): DerReader {
    return new DerReader(this.read(tag).content)
  }

  each<Item>(readOne: (reader: DerReader) => Item): Item[] {
    const items: Item[] = []
    while (this.nextTag !== undefined) items.push(readOne(this))
    return items
  }

  /** Reads an optional BOOLEAN that defaults to false. */
  flag(): boolean {
    const text = this.optional(Tag.Boolean)?.content.toString('hex') ?? '00'
    expectDer(text === '00' || text === 'ff')
    return text === 'ff'
  }

  integer(tag: number = Tag.Integer): bigint {
    const { content } = this.read(tag)
    const hex = content.toString('hex')
    expectDer(hex !== '' && !/^(?:00[0-7]|ff[89a-f])/.test(hex))
    return BigInt.asIntN(8 * content.length, BigInt(`0x${hex}`))
  }

  /** Reads an optional non-negative INTEGER that defaults to Infinity. */
  limit(tag: number = Tag.Integer): number {
    const limit = this.isNext(tag) ? Number(this.integer(tag)) : Infinity
    expectDer(limit >= 0)
    return limit
  }

  /** Reads a BIT STRING without unused bits. */
  bits(): Buffer {
    const { content } = this.read(Tag.BitString)
    expectDer(content[0] === 0)
    return content.subarray(1)
  }

  /** Reads an OID in dotted form, such as `2.5.4.3`. */
  objectId(): string {
    const { content } = this.read(Tag.ObjectId)
    expectDer(content.length <= OBJECT_ID_BYTES_MAX && (content.at(-1) ?? 0x80) < 0x80)
    const parts: bigint[] = []
    let part = 0n
    for (const byte of content) {
      expectDer(part > 0n || byte !== 0x80)
      part = part * 128n + BigInt(byte & 0x7f)
      if (byte >= 0x80) continue
      parts.push(part)
      part = 0n
    }
    const [head = 0n, ...tail] = parts
    const first = head < 80n ? head / 40n : 2n
    return [first, head - 40n * first, ...tail].join('.')
  }

  /** In milliseconds since the Unix epoch. */
  time(): number {
    const { tag, content } = this.read()
    expectDer(tag === Tag.UtcTime || tag === Tag.GeneralizedTime)
    const text = content.toString('latin1')
    const century = tag === Tag.GeneralizedTime ? '' : text < '50' ? '20' : '19'
    const [, year, month, day, hour, minute, second = '00', zone = ''] =
      /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(Z|[+-]\d{4})$/.exec(century + text) ?? []
    const offset = zone.replace(/\d\d$/, ':$&')
    const wallMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${offset}`)
    expectDer(year !== undefined && !Number.isNaN(wallMs))
    return wallMs
  }
}

/** Far longer than any real OID. The limit matters because decoding takes quadratic time. */
const OBJECT_ID_BYTES_MAX = 256
