// Samples the memory and CPU time of processes.
import { readFileSync } from 'node:fs'
import { cpuSecondsOf } from '../cpu-time.mjs'

const SAMPLE_MS = 50

export const isRunning = ({ child }) => child?.exitCode === null && child.signalCode === null

/** A process that is exiting has no memory fields. */
const bytesOf = (status, field) =>
  Number(new RegExp(`^${field}:\\s*(\\d+)`, 'm').exec(status)?.[1] ?? 0) * 1024

/**
 * @param programs objects whose `child` is their process; both may change meanwhile
 * @returns a function that stops, and returns the peaks of the largest process and the CPU time of all
 */
export function watchUsage(programs) {
  const usage = { anonymousBytes: 0, residentBytes: 0, cpuSeconds: 0 }
  const pids = () => programs.filter(isRunning).map(({ child }) => child.pid)
  const counted = new Map(pids().map((pid) => [pid, cpuSecondsOf(pid)]))
  const sample = () => {
    for (const pid of pids()) {
      const status = readFileSync(`/proc/${pid}/status`, 'utf8')
      usage.anonymousBytes = Math.max(usage.anonymousBytes, bytesOf(status, 'RssAnon'))
      usage.residentBytes = Math.max(usage.residentBytes, bytesOf(status, 'VmRSS'))
      const cpuSeconds = cpuSecondsOf(pid)
      usage.cpuSeconds += cpuSeconds - (counted.get(pid) ?? 0)
      counted.set(pid, cpuSeconds)
    }
  }
  const timer = setInterval(sample, SAMPLE_MS)
  return () => {
    clearInterval(timer)
    sample()
    return usage
  }
}
