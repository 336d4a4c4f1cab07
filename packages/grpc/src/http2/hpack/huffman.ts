/**
 * The HPACK Huffman code (RFC 7541, 5.2 and appendix B).
 *
 * The code is canonical: consecutive codes are assigned in the order of (length, symbol). The lengths alone therefore
 * define it, and the tables below are derived from them.
 */

/** The code length of each symbol, in bits. Symbol 256 is EOS. */
// prettier-ignore
const codeLengths = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
  6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
  13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6,
  15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28,
  20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
  22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
  26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
  20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
  30,
]

const EOS = 256
const LEVELS = 31
const NODE_COUNT = 256
const codes = new Uint32Array(EOS + 1)

/**
 * The code tree, level by level; an n-bit code is a leaf at level n. Within a level the leaves come first. Internal
 * nodes have two children each, and are numbered from the root, which is 0.
 */
const symbols = new Uint16Array(EOS + 1) // in the order of their codes
const firstSymbol = new Uint16Array(LEVELS + 1)
const firstNode = new Uint16Array(LEVELS + 1)
const levelOf = new Uint8Array(NODE_COUNT)

function buildTree(): void {
  const counts = new Uint16Array(LEVELS)
  for (const length of codeLengths) counts[length]!++
  const nextCode = new Uint32Array(LEVELS)
  firstNode[1] = 1
  for (let level = 1; level < LEVELS; level++) {
    nextCode[level] = (nextCode[level - 1]! + counts[level - 1]!) * 2
    firstSymbol[level + 1] = firstSymbol[level]! + counts[level]!
    const nodes = 2 * (firstNode[level]! - firstNode[level - 1]!)
    firstNode[level + 1] = firstNode[level]! + nodes - counts[level]!
    levelOf.fill(level, firstNode[level], firstNode[level + 1])
  }
  const nextSymbol = firstSymbol.slice()
  for (let symbol = 0; symbol <= EOS; symbol++) {
    const length = codeLengths[symbol]!
    codes[symbol] = nextCode[length]!++
    symbols[nextSymbol[length]!++] = symbol
  }
}

buildTree()

/**
 * The decoder's transition table. A state is an internal node of the code tree, and each step consumes four bits. A
 * cell is `state | symbol << 8 | EMITS`, or FAILS if the bits complete EOS. No code is shorter than five bits, so a
 * step emits at most one symbol. Cells are computed lazily (0 means not yet), because most connections use few.
 */
const EMITS = 1 << 16
const FAILS = 1 << 17
const machine = new Int32Array(NODE_COUNT * 16)

function fillCell(state: number, nibble: number): number {
  let node = state
  let cell = 0
  for (let bit = 3; bit >= 0; bit--) {
    const level = levelOf[node]!
    const child = 2 * (node - firstNode[level]!) + ((nibble >>> bit) & 1)
    const leaves = firstSymbol[level + 2]! - firstSymbol[level + 1]!
    if (child >= leaves) node = firstNode[level + 1]! + child - leaves
    else {
      const symbol = symbols[firstSymbol[level + 1]! + child]!
      cell |= symbol === EOS ? FAILS : EMITS | (symbol << 8)
      node = 0
    }
  }
  cell |= node
  machine[state * 16 + nibble] = cell
  return cell
}

/** Whether the input may end in this state: padding must be at most seven bits, all ones (RFC 7541, 5.2). */
function mayEnd(state: number): boolean {
  const level = levelOf[state]!
  return level < 8 && state === firstNode[level + 1]! - 1
}

/**
 * Decodes `from[start, end)` into `to` at offset 0. `to` must hold 8/5 of the encoded length.
 *
 * @returns the number of bytes written, or -1 if the padding is invalid or the input contains EOS
 */
export function huffmanDecode(from: Uint8Array, start: number, end: number, to: Uint8Array): number {
  let state = 0
  let length = 0
  for (let at = start; at < end; at++) {
    const byte = from[at]!
    let cell = machine[(state << 4) | (byte >>> 4)]!
    if (cell === 0) cell = fillCell(state, byte >>> 4) | 0
    if (cell >= EMITS) {
      if (cell >= FAILS) return -1
      to[length++] = cell >>> 8
    }
    state = cell & 0xff
    cell = machine[(state << 4) | (byte & 15)]!
    if (cell === 0) cell = fillCell(state, byte & 15) | 0
    if (cell >= EMITS) {
      if (cell >= FAILS) return -1
      to[length++] = cell >>> 8
    }
    state = cell & 0xff
  }
  return mayEnd(state) ? length : -1
}

export function huffmanLength(text: string): number {
  let bits = 0
  for (let i = 0; i < text.length; i++) bits += codeLengths[text.charCodeAt(i) & 0xff]!
  return (bits + 7) >>> 3
}

/** Encodes `text`, and returns the next offset. */
export function huffmanEncode(text: string, to: Uint8Array, at: number): number {
  // Up to 7 bits are pending when a code of up to 30 is appended. Long codes are split, so that 32-bit arithmetic
  // suffices.
  let waiting = 0
  let bits = 0
  for (let i = 0; i < text.length; i++) {
    const symbol = text.charCodeAt(i) & 0xff
    let left = codeLengths[symbol]!
    const code = codes[symbol]!
    while (left > 0) {
      const take = Math.min(8 - bits, left)
      left -= take
      waiting = (waiting << take) | ((code >>> left) & ((1 << take) - 1))
      bits += take
      if (bits === 8) {
        to[at++] = waiting
        waiting = 0
        bits = 0
      }
    }
  }
  if (bits > 0) to[at++] = (waiting << (8 - bits)) | ((1 << (8 - bits)) - 1)
  return at
}
