// @ts-check
// The CPU time of other processes. Linux only.
import { readFileSync } from 'node:fs'
import ffi from 'ffi-rs'

const { DataType } = ffi
const CPUCLOCK_SCHED = 2

// An empty path opens this program, which has the C library.
ffi.open({ library: 'benchmarks', path: '' })

/**
 * Seconds of CPU time that a process has used so far, from its CPU-time clock. /proc would not do: `stat` counts in
 * steps of 10 ms, and `schedstat` forgets the threads that have exited.
 *
 * @param {number} pid
 * @throws Error if there is no such process
 */
export function cpuSecondsOf(pid) {
  const timespec = Buffer.alloc(16)
  const status = ffi.load({
    library: 'benchmarks',
    funcName: 'clock_gettime',
    retType: DataType.I32,
    paramsType: [DataType.I32, DataType.U8Array],
    // The clock's id is what clock_getcpuclockid(3) returns.
    paramsValue: [(~pid << 3) | CPUCLOCK_SCHED, timespec],
  })
  if (status !== 0) throw new Error(`no process ${pid}`)
  return Number(timespec.readBigInt64LE(0)) + Number(timespec.readBigInt64LE(8)) / 1e9
}

/**
 * The same for its main thread alone.
 *
 * @param {number} pid
 */
export function mainThreadSecondsOf(pid) {
  return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8')) / 1e9
}
