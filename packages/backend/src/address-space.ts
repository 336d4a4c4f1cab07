// oxlint-disable-next-line no-restricted-imports -- these files describe the process, not a disk
import { readFileSync } from 'node:fs'

/**
 * Returns the size in bytes of the largest mapping that this process can make now. It is limited by `ulimit -v` and by the width
 * of the kernel's addresses, which is 39 bits on many ARM boards. Infinity where the system does not tell: only Linux does.
 */
export function freeAddressSpace(): number {
  try {
    return Math.min(belowLimit(), largestGap(readFileSync('/proc/self/maps', 'latin1')))
  } catch {
    return Infinity
  }
}

function belowLimit(): number {
  const [, limit] = /^Max address space +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1')) ?? []
  if (limit === undefined) return Infinity
  const [, usedKib = 0] = /^VmSize:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1')) ?? []
  return Number(limit) - Number(usedKib) * 1024
}

/** @param maps the text of /proc/PID/maps. The stack is at the top of the addresses that a process can use. */
export function largestGap(maps: string): number {
  let largest = 0
  let previousEnd = 0
  for (const [line, start, end] of maps.matchAll(/^([0-9a-f]+)-([0-9a-f]+) .*/gm)) {
    largest = Math.max(largest, parseInt(start!, 16) - previousEnd)
    previousEnd = parseInt(end!, 16)
    if (line.endsWith(' [stack]')) break
  }
  return largest
}
