// Bundling takes longer than most test files run, so each step of the build is skipped while its inputs and outputs are unchanged.
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, relative, resolve } from 'node:path'

/** The files that a step has read and written. Paths are absolute, or relative to the root of the checkout. */
export interface Files {
  readonly inputs: readonly string[]
  readonly outputs: readonly string[]
}

interface State extends Files {
  readonly fingerprint: string
}

/**
 * Calls `build`, unless it has completed with the same settings, and none of its files has changed since.
 *
 * @param settings what the result depends on besides files
 * @returns the files of the last build, relative to `root`
 */
export async function buildIfChanged(
  root: string,
  { step, settings }: { step: string; settings: unknown },
  build: () => Promise<Files> | Files,
): Promise<Files> {
  const statePath = resolve(root, 'dist', 'state', `${step}.json`)
  const statsOf = (path: string) => statSync(resolve(root, path), { throwIfNoEntry: false })
  // Unlike the mtime, the ctime advances when an old copy is restored.
  const fingerprintOf = ({ inputs, outputs }: Files): string => {
    const versions = [...inputs, ...outputs].map(statsOf).map((stats) => [stats?.size, stats?.ctimeMs])
    return createHash('sha256')
      .update(JSON.stringify([settings, versions]))
      .digest('hex')
  }
  const last = readState(statePath)
  if (last !== undefined && last.fingerprint === fingerprintOf(last)) return last

  // The empty file marks the step as incomplete, and gives its start by the clock of the file system.
  mkdirSync(dirname(statePath), { recursive: true })
  writeFileSync(statePath, '')
  const startMs = statSync(statePath).ctimeMs
  const built = await build()
  const inRoot = (path: string): string => relative(root, resolve(root, path))
  const files = { inputs: built.inputs.map(inRoot), outputs: built.outputs.map(inRoot) }
  const state: State = { ...files, fingerprint: fingerprintOf(files) }
  const isEditedSinceStart = files.inputs.some((path) => (statsOf(path)?.ctimeMs ?? 0) > startMs)
  if (!isEditedSinceStart) writeFileSync(statePath, JSON.stringify(state))
  return files
}

function readState(path: string): State | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as State
  } catch {
    return undefined // no build of this step has completed
  }
}
