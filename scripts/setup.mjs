// Makes a fresh clone runnable: installs the dependencies if they are missing or outdated, then builds.
// Plain JavaScript, because it runs before anything is installed.
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { bundleIfChanged } from './bundle-state.mjs'
import { INSTALL_ARGUMENTS, missingPackages } from './dependencies.mjs'
import { writeNotices } from './notices.mjs'
import { buildInfosOf, forgetBuildIfEdited, removeStaleOutput } from './stale-output.mjs'

export const root = dirname(dirname(fileURLToPath(import.meta.url)))

/** The directories that `tsc -b` builds: the packages, the typed scripts and the tests. */
export function workspaceFolders(from = root) {
  const packages = readdirSync(join(from, 'packages')).map((name) => join(from, 'packages', name))
  return [...packages, join(from, 'scripts'), join(from, 'tests')].filter((folder) =>
    existsSync(join(folder, 'package.json')),
  )
}

function run(title, command, args) {
  process.stderr.write(`${title}\n`)
  const done = spawnSync(command, args, {
    cwd: root,
    stdio: ['ignore', 2, 2],
    shell: process.platform === 'win32',
  })
  if (done.status !== 0) {
    process.stderr.write(`${title} failed; ${done.error?.message ?? 'the lines above say why'}\n`)
    process.exit(done.status ?? 1)
  }
}

/** Removes all build output. */
function clean() {
  rmSync(join(root, 'dist'), { recursive: true, force: true })
  for (const folder of workspaceFolders()) {
    rmSync(join(folder, 'dist'), { recursive: true, force: true })
    for (const path of buildInfosOf(folder)) rmSync(path)
  }
}

function compile() {
  const isFirst = !existsSync(join(root, 'packages', 'platform', 'dist'))
  const title = isFirst ? 'Building (the first time, up to a minute) ...' : 'Building ...'
  const startMs = Date.now()
  const noteEdits = () => workspaceFolders().forEach((folder) => forgetBuildIfEdited(folder, startMs))
  // `run` exits if one workspace fails to build, but the others have recorded their builds by then.
  process.once('exit', noteEdits)
  run(title, process.execPath, [join(root, 'node_modules', 'typescript', 'bin', 'tsc'), '-b'])
  process.off('exit', noteEdits)
  noteEdits()
}

/**
 * Installs and builds what is missing.
 * @param options `clean`: build from nothing, as CI does; `withoutConsole`: leave out the web console
 */
export async function setup(options = {}) {
  const major = Number(process.versions.node.split('.')[0])
  if (major < 20) {
    process.stderr.write(`etcd-ts needs Node 20 or later; this is ${process.version}\n`)
    process.exit(1)
  }
  if (missingPackages(root).length > 0) {
    run('Installing dependencies (once, about ten seconds) ...', 'npm', INSTALL_ARGUMENTS)
    // `tsc -b` does not notice that a dependency has changed.
    clean()
  } else if (options.clean) clean()
  else workspaceFolders().forEach(removeStaleOutput)
  compile()
  const hasConsole = !options.withoutConsole
  const settings = { hasConsole, node: process.version, arch: process.arch }
  await bundleIfChanged(root, settings, () => bundle(hasConsole))
}

/** @returns the paths of the bundled files */
async function bundle(hasConsole) {
  const { publishConsole } = await import('./console.mjs')
  const ofConsole = await publishConsole(root, { isWanted: hasConsole })
  const { bundlePrograms } = await import('./programs.mjs')
  const inputs = [...ofConsole, ...(await bundlePrograms(root))]
  writeNotices(root, inputs)
  return inputs
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href)
  await setup({
    clean: process.argv.includes('--clean'),
    withoutConsole: process.argv.includes('--without-console'),
  })
