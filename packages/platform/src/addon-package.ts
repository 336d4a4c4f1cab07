import { readFileSync } from 'node:fs'
import { type ProgramFiles, programFiles } from './program-files.ts'

/**
 * Loads a package with a native addon. Its loader tells glibc from musl by a diagnostic report, which waits for every
 * thread, also for one that is stuck on a disk. So the loader gets a substitute. Without `excludeNetwork`, a report also blocks on a
 * reverse DNS lookup for each open socket.
 */
export function loadAddonPackage(name: Parameters<ProgramFiles['loadPackage']>[0]): unknown {
  const report = process.report as { getReport: () => object; excludeNetwork?: boolean }
  const { getReport, excludeNetwork = false } = report
  // An application may have frozen the object.
  Reflect.set(report, 'excludeNetwork', true)
  Reflect.set(report, 'getReport', () => libcReport() ?? getReport.call(report))
  try {
    return programFiles().loadPackage(name)
  } finally {
    for (const [key, value] of Object.entries({ getReport, excludeNetwork })) Reflect.set(report, key, value)
  }
}

/** The fields that the loaders read. They test only whether glibc has a version. @returns undefined if in doubt */
function libcReport(): object | undefined {
  try {
    const maps = readFileSync('/proc/self/maps', 'latin1')
    // The paths are resolved, and outside Alpine, musl's loader is a link to libc.so.
    if (/\/(ld-musl-.*|libc\.so)$/m.test(maps)) return { header: {}, sharedObjects: ['ld-musl-'] }
    return /\/libc(\.so\.6|-2\.)/.test(maps) ? { header: { glibcVersionRuntime: '2' } } : undefined
  } catch {
    return undefined
  }
}
