// Random v2 API requests.
import { bytesOf } from '@etcd-ts/api'
import type { SeededRandom } from '@etcd-ts/testkit'

export interface V2Request {
  readonly method: string
  /** The path, with the query. */
  readonly path: string
  /** A body, and its content type. */
  readonly body?: readonly [text: string, contentType: string]
  /** The `Authorization` header. */
  readonly authorization?: string
}

const FORM = 'application/x-www-form-urlencoded'
const NAMES = ['a', 'b', 'c', 'dir', '_hidden', 'é', 'x y', 'z.z', '%', 'Ab', '0', '\ud83d\ude00']
const VALUES = ['one', 'two', '', 'a b&c=d+%', '"quoted" <&>', 'über\u2028\u0001', 'x'.repeat(2000)]
/** Names and values that are not UTF-8, in the form that `bytesOf` takes. Snapshots do not preserve them. */
const BYTES = ['é\udcff', 'é\udcfe']
const ODD_PATHS = [
  '/v2/keys',
  '/v2/keys/',
  '/v2/keys//a',
  '/v2/keys/a//b',
  '/v2/keys/a/',
  '/v2/keys/a/./b',
  '/v2/keys/a/../b',
  '/v2/keys/a%2Fb',
  '/v2/keys/%2F',
  '/v2/keys/..',
  '/v2/keys/a;b',
  '/v2/keys/a+b',
  '/v2/keys?',
  `/v2/keys/${'d/'.repeat(60)}deep`,
  `/v2/keys/${'n'.repeat(3000)}`,
  '/v2/keysx',
  '/v2/key',
  '/v2/',
]
const ODD_NUMBERS = [
  '0',
  '1',
  '-1',
  'x',
  '',
  '3.5',
  '18446744073709551615',
  '18446744073709551616',
  '00000000005',
  '+5',
]
const FLAGS = ['true', 'false', '1', '0', 't', 'F', 'TRUE', 'yes', '']
const ODD_BODIES: readonly (readonly [string, string])[] = [
  ['value=%zz', FORM],
  ['value=a;ttl=5', FORM],
  ['value=1&value=2', FORM],
  ['&&=&value', FORM],
  ['value=ignored', 'text/plain'],
  ['{"value":"ignored"}', 'application/json'],
  ['value=charset', `${FORM}; charset=utf-8`],
  ['value=mime', 'nonsense'],
  ['value=mime', 'a/b; c'],
]

/** Generates random requests, many of them on nodes that earlier ones created. */
export class V2Generator {
  readonly #random: SeededRandom
  /** Indexes and values seen in responses. */
  #index = 1
  #shortTtl: number | undefined
  readonly #names: readonly string[]
  readonly #values: readonly string[]

  /** @param anyBytes whether names and values may be invalid UTF-8 */
  constructor(random: SeededRandom, { anyBytes = false } = {}) {
    this.#random = random
    this.#names = anyBytes ? [...NAMES, ...BYTES] : NAMES
    this.#values = anyBytes ? [...VALUES, ...BYTES] : VALUES
  }

  /** Records an index from a response, so that later comparisons can succeed. */
  saw(index: number): void {
    this.#index = index
  }

  /** Sets the TTL of new nodes in seconds; undefined chooses minutes to hours. */
  useShortTtl(seconds: number | undefined): void {
    this.#shortTtl = seconds
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)]!
  }

  chance(of: number): boolean {
    return this.#random.below(of) === 0
  }

  integer(below: number): number {
    return this.#random.below(below)
  }

  keyPath({ hidden = true } = {}): string {
    const names = hidden ? this.#names : this.#names.filter((name) => name !== '_hidden')
    const depth = 1 + this.#random.below(3)
    return Array.from({ length: depth }, () => `/${escaped(this.pick(names))}`).join('')
  }

  next(): V2Request {
    if (this.chance(12)) return this.#odd()
    const path = `/v2/keys${this.keyPath()}`
    const kind = this.#random.below(20)
    if (kind < 8) return this.#write('PUT', path)
    if (kind < 9) return this.#write('POST', path)
    if (kind < 13) return this.#delete(path)
    if (kind < 14) return { method: 'HEAD', path }
    const query = [
      ...this.#sometimes(3, 'recursive=true'),
      ...this.#sometimes(2, 'sorted=true'),
      ...this.#sometimes(4, 'quorum=true'),
    ]
    const where = this.chance(5) ? '/v2/keys/' : path
    return { method: 'GET', path: withQuery(where, query) }
  }

  #write(method: string, path: string): V2Request {
    const pairs = [
      ...(this.chance(6) ? [] : [`value=${escaped(this.pick(this.#values))}`]),
      ...this.#sometimes(4, `ttl=${this.#ttl()}`),
      ...this.#sometimes(8, 'dir=true'),
      ...this.#sometimes(12, 'refresh=true'),
      ...this.#sometimes(10, 'noValueOnSuccess=true'),
      ...(method === 'PUT' ? this.#conditions() : []),
    ]
    if (this.chance(4)) return { method, path: withQuery(path, pairs) }
    return { method, path, body: [pairs.join('&'), FORM] }
  }

  #delete(path: string): V2Request {
    const pairs = [
      ...this.#sometimes(4, 'dir=true'),
      ...this.#sometimes(4, 'recursive=true'),
      ...this.#sometimes(3, ...this.#conditions()),
    ]
    return { method: 'DELETE', path: withQuery(path, pairs) }
  }

  #conditions(): string[] {
    return [
      ...this.#sometimes(6, `prevExist=${this.pick(['true', 'false'])}`),
      ...this.#sometimes(5, `prevValue=${escaped(this.pick(this.#values))}`),
      ...this.#sometimes(
        6,
        `prevIndex=${this.chance(2) ? this.#index : this.#random.below(this.#index + 1)}`,
      ),
    ]
  }

  #ttl(): string {
    if (this.#shortTtl !== undefined) return String(this.#shortTtl)
    return this.pick(['1000', '5000', '', '86400'])
  }

  #odd(): V2Request {
    const path = `/v2/keys${this.keyPath()}`
    switch (this.#random.below(5)) {
      case 0:
        return { method: this.pick(['GET', 'PUT', 'DELETE', 'HEAD']), path: this.pick(ODD_PATHS) }
      case 1:
        return { method: this.pick(['PUT', 'POST']), path, body: this.pick(ODD_BODIES) }
      case 2:
        return { method: this.pick(['PATCH', 'OPTIONS']), path }
      case 3: {
        const name = this.pick(['prevIndex', 'waitIndex'])
        return {
          method: this.pick(['PUT', 'DELETE', 'GET']),
          path: `${path}?${name}=${encodeURIComponent(this.pick(ODD_NUMBERS))}`,
        }
      }
      default: {
        const name = this.pick([
          'dir',
          'recursive',
          'sorted',
          'quorum',
          'prevExist',
          'refresh',
          'noValueOnSuccess',
          'stream',
        ])
        const method = this.pick(['PUT', 'POST', 'DELETE', 'GET'])
        return { method, path: `${path}?${name}=${this.pick(FLAGS)}` }
      }
    }
  }

  #sometimes(of: number, ...pairs: string[]): string[] {
    return this.chance(of) ? pairs : []
  }
}

/** The bytes of `text`, escaped for a URL where necessary. */
function escaped(text: string): string {
  return Array.from(bytesOf(text), (byte) =>
    byte < 0x80 ? encodeURIComponent(String.fromCharCode(byte)) : `%${byte.toString(16)}`,
  ).join('')
}

function withQuery(path: string, pairs: readonly string[]): string {
  return pairs.length === 0 ? path : `${path}?${pairs.join('&')}`
}
