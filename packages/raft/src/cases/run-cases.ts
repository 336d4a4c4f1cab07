// oxlint-disable-next-line no-restricted-imports -- test code: it reads the case files
import { readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Case, CaseFormatError, parseCases, withOutputs } from './case-file.ts'
import { ConfChangeCases } from './confchange-cases.ts'
import { InteractionCases } from './interaction-cases.ts'
import { runQuorumCase } from './quorum-cases.ts'

/** All case files in and below `path`, in order; links are followed. */
export function caseFilesIn(path: string): string[] {
  if (!statSync(path).isDirectory()) return path.endsWith('.txt') ? [path] : []
  return readdirSync(path)
    .filter((name) => !name.startsWith('.'))
    .toSorted()
    .flatMap((name) => caseFilesIn(join(path, name)))
}

/** A case whose output differs from the expected one. */
export interface CaseFailure {
  readonly line: number
  readonly command: string
  readonly expected: string
  readonly actual: string
}

export interface CaseFileResult {
  readonly count: number
  /** A text for each case that failed, or one that says why the file cannot be read. */
  readonly failures: readonly string[]
}

export function runCaseFile(path: string): CaseFileResult {
  try {
    const cases = parseCases(readFileSync(path, 'utf8'))
    return { count: cases.length, failures: runCases(cases).map(describeFailure) }
  } catch (error) {
    if (!(error instanceof CaseFormatError)) throw error
    return { count: 0, failures: [`${error.message}\n`] }
  }
}

/** Rewrites the file at `path` with the actual output of its cases, for review as a diff. */
export function rewriteCaseFile(path: string): void {
  const text = readFileSync(path, 'utf8')
  const cases = parseCases(text)
  const changed = new Map(runCases(cases).map(({ line, actual }) => [line, actual]))
  writeFileSync(
    path,
    withOutputs(
      text,
      cases.map(({ line, expected }) => changed.get(line) ?? expected),
    ),
  )
}

/** Runs the cases of one file in order. Stops if one throws, because later cases depend on its state. */
export function runCases(cases: readonly Case[]): CaseFailure[] {
  const runCase = runnerFor(cases)
  const failures: CaseFailure[] = []
  for (const one of cases) {
    const { line, command, expected } = one
    try {
      const output = runCase(one)
      const actual = output === '' || output.endsWith('\n') ? output : `${output}\n`
      if (actual !== expected) failures.push({ line, command, expected, actual })
    } catch (error) {
      const actual = error instanceof Error ? (error.stack ?? error.message) : String(error)
      failures.push({ line, command, expected, actual: `${actual}\n` })
      break
    }
  }
  return failures
}

/** The commands of a file say which of the three kinds it is; each file has a state of its own. */
function runnerFor(cases: readonly Case[]): (one: Case) => string {
  const commands = new Set(cases.map(({ command }) => command))
  if (commands.has('committed') || commands.has('vote')) return runQuorumCase
  const runner =
    commands.has('simple') || commands.has('enter-joint') || commands.has('leave-joint')
      ? new ConfChangeCases()
      : new InteractionCases()
  return (one) => runner.run(one)
}

function describeFailure({ line, command, expected, actual }: CaseFailure): string {
  return `line ${line}: ${command}\nexpected:\n${expected}got:\n${actual}`
}
