/** What a disk does to a file on a bad day. Faults are written in place, so a running process sees them in its map. */
import { closeSync, fstatSync, ftruncateSync, openSync, readSync, writeSync } from 'node:fs'
import type { SeededRandom } from '@etcd-ts/testkit'

const PAGE_BYTES = 4096
/** Half of the flipped bits are in the headers at the start of a page, where they do the most harm. */
const HEADER_BYTES = 160

export const faultKinds = ['flipped bit', 'zeroed page', 'swapped pages', 'stale page', 'truncation'] as const
export type FaultKind = (typeof faultKinds)[number]

/** @param older an earlier content of the file @returns what was done */
export function injectFault(path: string, kind: FaultKind, older: Buffer, random: SeededRandom): string {
  const file = openSync(path, 'r+')
  try {
    const pages = Math.floor(fstatSync(file).size / PAGE_BYTES)
    const read = (page: number): Buffer => {
      const bytes = Buffer.alloc(PAGE_BYTES)
      readSync(file, bytes, 0, PAGE_BYTES, page * PAGE_BYTES)
      return bytes
    }
    const write = (page: number, bytes: Buffer): number =>
      writeSync(file, bytes, 0, PAGE_BYTES, page * PAGE_BYTES)
    const olderPage = (page: number): Buffer => older.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES)
    const changed = Array.from({ length: pages }, (_, page) => page).filter(
      (page) => olderPage(page).length === PAGE_BYTES && !olderPage(page).equals(read(page)),
    )
    // The pages that change are the few that hold the structure.
    const prefersChanged = changed.length > 0 && (kind === 'stale page' || random.chance(0.4))
    const page = prefersChanged ? random.pick(changed) : random.below(pages)
    switch (kind) {
      case 'flipped bit': {
        const at = random.below(random.chance(0.5) ? HEADER_BYTES : PAGE_BYTES)
        const bit = random.below(8)
        writeSync(file, Uint8Array.of(read(page)[at]! ^ (1 << bit)), 0, 1, page * PAGE_BYTES + at)
        return `flipped bit ${bit} of byte ${at} in page ${page}`
      }
      case 'zeroed page':
        write(page, Buffer.alloc(PAGE_BYTES))
        return `zeroed page ${page}`
      case 'swapped pages': {
        const other = random.below(pages)
        const [first, second] = [read(page), read(other)]
        write(page, second)
        write(other, first)
        return `swapped pages ${page} and ${other}`
      }
      case 'stale page':
        write(page, prefersChanged ? olderPage(page) : Buffer.alloc(PAGE_BYTES))
        return `stale page ${page}`
      case 'truncation':
        ftruncateSync(file, page * PAGE_BYTES + (random.chance(0.5) ? 0 : random.below(PAGE_BYTES)))
        return `truncation in page ${page} of ${pages}`
    }
  } finally {
    closeSync(file)
  }
}
