// @ts-check
// `tsc -b` trusts its .tsbuildinfo files: it neither removes the output of a deleted source, nor notices that output is missing.
// It also overlooks a source that was replaced by a file with an older mtime, as `mv` and `cp -p` do.
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'

const OUTPUT_EXTENSIONS = ['.js', '.js.map', '.d.ts.map', '.d.ts']

/**
 * Prepares a workspace so that, after the next `tsc -b`, its dist/ matches its src/.
 *
 * @param {string} workspace
 */
export function removeStaleOutput(workspace) {
  const [src, dist] = [join(workspace, 'src'), join(workspace, 'dist')]
  const sources = new Map(
    filesIn(src)
      .filter((file) => /(?<!\.d)\.tsx?$/.test(file))
      .map((file) => [file.replace(/\.tsx?$/, ''), join(src, file)]),
  )
  const outputs = new Set(filesIn(dist))
  // Only the compiler writes declarations. The console's pages, which are in dist/ too, have none.
  for (const name of [...outputs].flatMap((file) => /^.*(?=\.d\.ts$)/.exec(file) ?? [])) {
    if (sources.has(name)) continue
    for (const extension of OUTPUT_EXTENSIONS) rmSync(join(dist, name + extension), { force: true })
  }

  const unbuilt = [...sources].filter(([name]) => !OUTPUT_EXTENSIONS.every((end) => outputs.has(name + end)))
  for (const path of buildInfosOf(workspace)) {
    const built = statSync(path)
    // A source that was added since then needs no full build.
    const lacksOutput = unbuilt.some(([, source]) => statSync(source).mtimeMs <= built.mtimeMs)
    const hasRestoredSource = [...sources.values()]
      .map((source) => statSync(source))
      .some(({ mtimeMs, ctimeMs }) => mtimeMs <= built.mtimeMs && ctimeMs > built.ctimeMs)
    if (lacksOutput || hasRestoredSource) rmSync(path)
  }
}

/**
 * A source that is saved while the compiler runs is older than the .tsbuildinfo, so no later build would notice the edit.
 *
 * @param {string} workspace
 * @param {number} sinceMs when the compiler was started
 */
export function forgetBuildIfEdited(workspace, sinceMs) {
  const src = join(workspace, 'src')
  const isEdited = (/** @type {string} */ file) =>
    /\.tsx?$/.test(file) && (statSync(join(src, file), { throwIfNoEntry: false })?.ctimeMs ?? 0) > sinceMs
  if (filesIn(src).some(isEdited)) buildInfosOf(workspace).forEach((path) => rmSync(path))
}

/** @param {string} workspace @returns the paths of its .tsbuildinfo files */
export function buildInfosOf(workspace) {
  return readdirSync(workspace).flatMap((name) =>
    name.endsWith('.tsbuildinfo') ? join(workspace, name) : [],
  )
}

/** @param {string} directory */
function filesIn(directory) {
  return existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: 'utf8' }) : []
}
