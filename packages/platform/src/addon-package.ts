import { readFileSync } from 'node:fs'
import { type ProgramFiles, programFiles } from './program-files.ts'

/**
 * Loads a package with a native addon. Its loader tells glibc from musl by a diagnostic report, which blocks on a reverse DNS
 * lookup for each open socket. Node 20.17 and 22.11 do so even with `excludeNetwork`, so the loader gets a substitute.
 */
export function loadAddonPackage(name: Parameters<ProgramFiles['loadPackage']>[0]): unknown {
  const report = process.report as { getReport: () => object; excludeNetwork?: boolean }
  const { getReport, excludeNetwork = false } = report
  report.excludeNetwork = true
  report.getReport = () => libcReport() ?? getReport.call(report)
  try {
    return programFiles().loadPackage(name)
  } finally {
    Object.assign(report, { getReport, excludeNetwork })
  }
}

/** The fields that the loaders read. They test only whether glibc has a version. @returns undefined without /proc */
function libcReport(): object | undefined {
  try {
    const musl = /\/ld-musl-.*/.exec(readFileSync('/proc/self/maps', 'latin1'))
    return musl ? { header: {}, sharedObjects: [musl[0]] } : { header: { glibcVersionRuntime: '2' } }
  } catch {
    return undefined
  }
}
