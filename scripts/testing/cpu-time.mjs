// @ts-check
// The CPU time of a test process, and the share of each of its files.
import { existsSync, readFileSync, readdirSync } from 'node:fs'

/** CPU time of this process and its descendants so far, in milliseconds. Only Linux reports that of the descendants. */
export function cpuMs() {
  if (!existsSync('/proc/self/stat')) return (process.cpuUsage().user + process.cpuUsage().system) / 1000
  const processes = readdirSync('/proc').map(Number).filter(Number.isInteger).flatMap(readProcess)
  const tree = processes.filter(({ pid }) => pid === process.pid)
  for (const { pid } of tree) tree.push(...processes.filter(({ parentPid }) => parentPid === pid))
  return tree.reduce((sum, { ms }) => sum + ms, 0)
}

/** @type {(pid: number) => { pid: number, parentPid: number, ms: number }[]} */
function readProcess(pid) {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
    const fields = stat.slice(stat.lastIndexOf(') ') + 2).split(' ')
    // utime and stime, then those of the children that it has waited for, in hundredths of a second.
    const ms = fields.slice(11, 15).reduce((sum, time) => sum + 10 * Number(time), 0)
    return [{ pid, parentPid: Number(fields[1]), ms }]
  } catch {
    return [] // it has exited
  }
}

/**
 * Divides the CPU time of a process among its files. Each gets the time from its first test to that of the next file, and an equal
 * share of the time before any test, in which they were loaded.
 *
 * @param {readonly { file?: string, cpuMs: number }[]} samples in order; the last is that of the exit, unless the process was killed
 * @returns {Map<string, number>} milliseconds by file
 */
export function cpuMsByFile(samples) {
  const files = new Set(samples.flatMap(({ file }) => file ?? []))
  const byFile = new Map([...files].map((file) => [file, (samples[0]?.cpuMs ?? 0) / files.size]))
  for (const [i, { file, cpuMs }] of samples.entries()) {
    // The total falls when a descendant is orphaned.
    const usedMs = Math.max(0, (samples[i + 1]?.cpuMs ?? 0) - cpuMs)
    if (file !== undefined) byFile.set(file, (byFile.get(file) ?? 0) + usedMs)
  }
  return byFile
}
