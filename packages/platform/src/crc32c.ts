/**
 * CRC-32C (Castagnoli): reflected polynomial 0x82f63b78, initial value and final XOR 0xffffffff, as in RFC 3720
 * appendix B.4. Each step consumes 16 bytes, with one table lookup per byte ("slicing by 16", Kounavis and Berry
 * 2005).
 *
 * Reading words through a DataView is a third faster than reading bytes, but creating the view costs as much as 250
 * bytes of input. Short inputs are therefore read bytewise, unless the caller already has a view.
 *
 * Long inputs go to `@node-rs/crc32`, which uses the processor's CRC instruction, if it has a binary for this system.
 */
import { loadAddonPackage } from './addon-package.ts'

const POLYNOMIAL = 0x82f63b78
const VIEW_PAYS_FROM_BYTES = 512
/**
 * Shorter input is checksummed in JavaScript. Calling the addon costs as much as 500 bytes of input, so it would slow
 * down small records.
 */
const ADDON_PAYS_FROM_BYTES = 1024
/**
 * Loading the addon costs as much as this input while V8 has not compiled the tables' loop yet. Most runs of the
 * command-line tools never reach it.
 */
const LOADING_PAYS_FROM_BYTES = 256 << 10

type NativeCrc = (bytes: Uint8Array, seed: number) => number

let native: NativeCrc | undefined
let bytesUntilLoading = LOADING_PAYS_FROM_BYTES

/** Counts a long input. @returns the addon's function, once it is worth loading and if it can be loaded */
function nativeFor(length: number): NativeCrc | undefined {
  if (native !== undefined || (bytesUntilLoading -= length) > 0) return native
  try {
    native = (loadAddonPackage('@node-rs/crc32') as { crc32c: NativeCrc }).crc32c
  } catch {
    // The tables give the same result.
    bytesUntilLoading = Infinity
  }
  return native
}

const T0 = new Int32Array(256)
for (let byte = 0; byte < 256; byte++) {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1
  T0[byte] = crc
}

/** Derives the next slicing table: each entry of `table`, extended by one zero byte. */
function oneZeroMore(table: Int32Array): Int32Array {
  return table.map((crc) => (crc >>> 8) ^ T0[crc & 0xff]!)
}

const T1 = oneZeroMore(T0)
const T2 = oneZeroMore(T1)
const T3 = oneZeroMore(T2)
const T4 = oneZeroMore(T3)
const T5 = oneZeroMore(T4)
const T6 = oneZeroMore(T5)
const T7 = oneZeroMore(T6)
const T8 = oneZeroMore(T7)
const T9 = oneZeroMore(T8)
const T10 = oneZeroMore(T9)
const T11 = oneZeroMore(T10)
const T12 = oneZeroMore(T11)
const T13 = oneZeroMore(T12)
const T14 = oneZeroMore(T13)
const T15 = oneZeroMore(T14)

/** Extends `seed`, the CRC of the preceding bytes or 0, over `bytes[start, end)`. The result is unsigned. */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  if (end - start >= VIEW_PAYS_FROM_BYTES) {
    return crc32cOfView(new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength), start, end, seed)
  }
  let crc = ~seed
  let at = start
  for (const last = end - 16; at <= last; at += 16) {
    crc ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
    crc =
      T15[crc & 0xff]! ^
      T14[(crc >>> 8) & 0xff]! ^
      T13[(crc >>> 16) & 0xff]! ^
      T12[crc >>> 24]! ^
      T11[bytes[at + 4]!]! ^
      T10[bytes[at + 5]!]! ^
      T9[bytes[at + 6]!]! ^
      T8[bytes[at + 7]!]! ^
      T7[bytes[at + 8]!]! ^
      T6[bytes[at + 9]!]! ^
      T5[bytes[at + 10]!]! ^
      T4[bytes[at + 11]!]! ^
      T3[bytes[at + 12]!]! ^
      T2[bytes[at + 13]!]! ^
      T1[bytes[at + 14]!]! ^
      T0[bytes[at + 15]!]!
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ T0[(crc ^ bytes[at]!) & 0xff]!
  return ~crc >>> 0
}

/** Like `crc32c`, for a caller that already has a view. This is the fastest variant at any length. */
export function crc32cOfView(view: DataView, start: number, end: number, seed: number): number {
  const length = end - start
  const extend = length >= ADDON_PAYS_FROM_BYTES ? nativeFor(length) : undefined
  if (extend !== undefined) return extend(new Uint8Array(view.buffer, view.byteOffset + start, length), seed)
  let crc = ~seed
  let at = start
  for (const last = end - 16; at <= last; at += 16) {
    const a = crc ^ view.getInt32(at, true)
    const b = view.getInt32(at + 4, true)
    const c = view.getInt32(at + 8, true)
    const d = view.getInt32(at + 12, true)
    crc =
      T15[a & 0xff]! ^
      T14[(a >>> 8) & 0xff]! ^
      T13[(a >>> 16) & 0xff]! ^
      T12[a >>> 24]! ^
      T11[b & 0xff]! ^
      T10[(b >>> 8) & 0xff]! ^
      T9[(b >>> 16) & 0xff]! ^
      T8[b >>> 24]! ^
      T7[c & 0xff]! ^
      T6[(c >>> 8) & 0xff]! ^
      T5[(c >>> 16) & 0xff]! ^
      T4[c >>> 24]! ^
      T3[d & 0xff]! ^
      T2[(d >>> 8) & 0xff]! ^
      T1[(d >>> 16) & 0xff]! ^
      T0[d >>> 24]!
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ T0[(crc ^ view.getUint8(at)) & 0xff]!
  return ~crc >>> 0
}

/** `zeroTables[n]` advances a CRC over 2^n zero bytes, with one entry for each value of each of its four bytes. */
const zeroTables: Int32Array[] = []

function afterZeros(crc: number, power: number): number {
  const table = zeroTables[power] ?? addZeroTable(power)
  return (
    table[crc & 0xff]! ^
    table[0x100 | ((crc >>> 8) & 0xff)]! ^
    table[0x200 | ((crc >>> 16) & 0xff)]! ^
    table[0x300 | (crc >>> 24)]!
  )
}

function addZeroTable(power: number): Int32Array {
  const table = new Int32Array(0x400).map((_, at) => {
    const crc = (at & 0xff) << (8 * (at >>> 8))
    return power === 0 ? (crc >>> 8) ^ T0[crc & 0xff]! : afterZeros(afterZeros(crc, power - 1), power - 1)
  })
  return (zeroTables[power] = table)
}

/**
 * Given the `crc` of `length` bytes with `oldSeed`, returns their CRC with `seed`, without reading them. A CRC is linear, so
 * the results differ by the difference of the seeds, advanced over as many zeros.
 *
 * @param length below 2^32
 */
export function reseedCrc32c(crc: number, length: number, oldSeed: number, seed: number): number {
  let difference = oldSeed ^ seed
  for (let rest = length; rest !== 0; rest &= rest - 1)
    difference = afterZeros(difference, 31 - Math.clz32(rest & -rest))
  return (crc ^ difference) >>> 0
}
