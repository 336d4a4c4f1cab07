/**
 * Maps stack traces from bundles back to source files. Node's `--enable-source-maps` would parse the map on every
 * start, so it is read here instead, only when a trace is printed.
 */
import { writeSync } from 'node:fs'
import { SourceMap, type SourceMapPayload } from 'node:module'
import { pathToFileURL } from 'node:url'
import { inspect } from 'node:util'
import { programFiles } from './program-files.ts'

/** Matches the file, line and column at the end of a stack frame. */
const POSITION = /(?<=^ +at (?:async )?(?:[^(\n]*\()?)(\/.*\.js):(\d+):(\d+)/gm

/** Replaces bundle positions with ones like `packages/wal/src/wal.ts:12:5`. Frames without a map are unchanged. */
export function withSourcePositions(trace: string): string {
  const maps = new Map<string, SourceMap | undefined>()
  return trace.replaceAll(POSITION, (position, file: string, line: string, column: string) => {
    if (!maps.has(file)) maps.set(file, sourceMapOf(file))
    const entry = maps.get(file)?.findEntry(Number(line) - 1, Number(column) - 1)
    if (entry === undefined || !('originalSource' in entry)) return position
    const source = entry.originalSource.replace(/^(?:\.\.\/)+/, '')
    return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`
  })
}

function sourceMapOf(file: string): SourceMap | undefined {
  try {
    const text = programFiles()
      .readSync(pathToFileURL(`${file}.map`))
      .toString()
    return new SourceMap(JSON.parse(text) as SourceMapPayload)
  } catch {
    // The original error matters more than a missing map.
    return undefined
  }
}

/**
 * The handler for uncaught exceptions: prints the trace with source positions and exits with code 1. Node's default
 * handler prints the offending line, which in a bundle is most of the program.
 */
export function exitWithTrace(error: unknown): never {
  try {
    writeSync(2, `${withSourcePositions(inspect(error))}\n`)
  } finally {
    process.exit(1)
  }
}
