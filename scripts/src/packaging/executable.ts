/**
 * Turns Node's ELF file into a single executable application, by appending to it. Node looks for the application in a note named
 * NODE_SEA_BLOB. postject, the usual tool, rewrites the whole file, and has made executables for arm64 that cannot load addons
 * (https://github.com/nodejs/postject/issues/105).
 *
 *     Node's file                unchanged, except for three fields of its header and the fuse that says that it has a note
 *     a segment, executable      a new table of program headers, and a new entry point
 *     a segment, writable        the note
 */
import assert from 'node:assert/strict'

/**
 * The initial content of the asset `executable`, in which the program finds facts about itself:
 *
 *     0   32 bytes   the action for SIGHUP that it has inherited, as Linux's `struct sigaction`
 *     32  8 bytes    the address of the note's segment
 *     40  8 bytes    its size, or 0 if Node is position-independent and the address therefore unknown
 */
export const PLACEHOLDER = 'this text is replaced with facts about the executable'

/**
 * The new entry point, by ELF machine number. `nohup` starts a program with SIGHUP ignored, but Node resets all signals before it
 * runs a script, and here no shell runs first. So these instructions call `rt_sigaction(SIGHUP, NULL, placeholder, 8)`, and go on
 * to Node's entry point, whose one argument they preserve. The 16 bytes before them hold the distances to these two.
 */
const ENTRY_CODE: Readonly<Record<number, readonly string[]>> = {
  // x64
  62: [
    '4c 8d 0d f9 ff ff ff', // lea r9, [this instruction]
    '49 89 d0', // mov r8, rdx
    'b8 0d 00 00 00', // mov eax, 13 (rt_sigaction)
    'bf 01 00 00 00', // mov edi, 1
    '31 f6', // xor esi, esi
    '4c 89 ca', // mov rdx, r9
    '49 03 51 f0', // add rdx, [r9 - 16]
    '41 ba 08 00 00 00', // mov r10d, 8
    '0f 05', // syscall
    '4c 89 c2', // mov rdx, r8
    '4d 03 49 f8', // add r9, [r9 - 8]
    '41 ff e1', // jmp r9
  ],
  // arm64
  183: [
    '09 00 00 10', // adr x9, this instruction
    'ea 03 00 aa', // mov x10, x0
    'c8 10 80 d2', // mov x8, 134 (rt_sigaction)
    '20 00 80 d2', // mov x0, 1
    '01 00 80 d2', // mov x1, 0
    '22 41 7f a9', // ldp x2, x16, [x9, -16]
    '42 00 09 8b', // add x2, x2, x9
    '03 01 80 d2', // mov x3, 8
    '01 00 00 d4', // svc 0
    'e0 03 0a aa', // mov x0, x10
    '10 02 09 8b', // add x16, x16, x9
    '00 02 1f d6', // br x16
  ],
}

const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2:'
const NOTE_NAME = 'NODE_SEA_BLOB\0'
/** The offsets of fields in the ELF header. */
const [E_TYPE, E_MACHINE, E_ENTRY, E_PHOFF, E_PHNUM] = [16, 18, 24, 32, 56]
const ET_EXEC = 2
const [PT_LOAD, PT_NOTE, PT_PHDR] = [1, 4, 6]
const [PF_X, PF_W, PF_R] = [1, 2, 4]
const HEADER_BYTES = 56
/** The largest page of Linux on these processors. */
const PAGE_BYTES = 0x10000

/**
 * @param node Node for Linux on x64 or arm64
 * @param blob the result of `node --experimental-sea-config`, with PLACEHOLDER as an asset
 * @returns the content of the executable
 */
export function makeExecutable(node: Buffer, blob: Buffer): Buffer {
  const code = ENTRY_CODE[node.readUInt16LE(E_MACHINE)]
  assert.ok(
    node.toString('latin1', 0, 4) === '\x7fELF' && code,
    'Node must be built for Linux on x64 or arm64',
  )
  const headers = Array.from({ length: node.readUInt16LE(E_PHNUM) }, (_, i) =>
    node.subarray(readNumber(node, E_PHOFF) + i * HEADER_BYTES).subarray(0, HEADER_BYTES),
  )
  const [first, last] = [headers.find(isLoaded)!, headers.findLast(isLoaded)!]
  // Before Linux 5.18, the table of program headers must be as far from the first segment in memory as in the file.
  const base = readNumber(first, 16) - readNumber(first, 8)
  const tableAt = roundUp(
    Math.max(node.length, readNumber(last, 16) + readNumber(last, 40) - base),
    PAGE_BYTES,
  )
  const tableBytes = (headers.length + 3) * HEADER_BYTES
  const entryAt = tableAt + tableBytes + 16
  const noteAt = tableAt + PAGE_BYTES
  const blobAt = noteAt + 12 + roundUp(NOTE_NAME.length, 4)
  const file = Buffer.alloc(roundUp(blobAt + blob.length, 4))

  node.copy(file)
  file.write('1', onlyPlaceOf(`${FUSE}0`, node) + FUSE.length)
  writeNumbers(file, E_ENTRY, base + entryAt, tableAt)
  file.writeUInt16LE(headers.length + 3, E_PHNUM)

  const header = (type: number, flags: number, at: number, sizeBytes: number, alignment: number): Buffer => {
    const bytes = Buffer.alloc(HEADER_BYTES)
    bytes.writeUInt32LE(type, 0)
    bytes.writeUInt32LE(flags, 4)
    writeNumbers(bytes, 8, at, base + at, base + at, sizeBytes, sizeBytes, alignment)
    return bytes
  }
  Buffer.concat([
    ...headers.map((old) =>
      old.readUInt32LE() === PT_PHDR ? header(PT_PHDR, PF_R, tableAt, tableBytes, 8) : old,
    ),
    header(PT_LOAD, PF_R | PF_X, tableAt, PAGE_BYTES, PAGE_BYTES),
    header(PT_LOAD, PF_R | PF_W, noteAt, file.length - noteAt, PAGE_BYTES),
    header(PT_NOTE, PF_R, noteAt, file.length - noteAt, 4),
  ]).copy(file, tableAt)

  const placeholderAt = blobAt + onlyPlaceOf(PLACEHOLDER, blob)
  writeNumbers(file, entryAt - 16, placeholderAt - entryAt, readNumber(node, E_ENTRY) - base - entryAt)
  file.write(code.join('').replaceAll(' ', ''), entryAt, 'hex')

  file.writeUInt32LE(NOTE_NAME.length, noteAt)
  file.writeUInt32LE(blob.length, noteAt + 4)
  file.write(NOTE_NAME, noteAt + 12)
  blob.copy(file, blobAt)
  const hasFixedAddress = node.readUInt16LE(E_TYPE) === ET_EXEC
  writeNumbers(file, placeholderAt + 32, base + noteAt, hasFixedAddress ? file.length - noteAt : 0)
  return file
}

const isLoaded = (header: Buffer): boolean => header.readUInt32LE() === PT_LOAD
const roundUp = (value: number, step: number): number => Math.ceil(value / step) * step
const readNumber = (bytes: Buffer, at: number): number => Number(bytes.readBigUInt64LE(at))

function writeNumbers(bytes: Buffer, at: number, ...values: number[]): void {
  for (const [i, value] of values.entries()) bytes.writeBigInt64LE(BigInt(value), at + 8 * i)
}

function onlyPlaceOf(text: string, bytes: Buffer): number {
  const at = bytes.indexOf(text)
  assert.ok(at >= 0 && at === bytes.lastIndexOf(text), `expected "${text}" exactly once`)
  return at
}
