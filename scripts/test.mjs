// `npm test [-- PATTERN...]`: installs and builds what is missing, then runs every test file whose path contains one of the
// patterns. Ends with `N passed, M failed`, and says how many tests were skipped, and why.
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { basename, join, relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { root, setup, workspaceFolders } from './setup.mjs'
import { Report } from './testing/report.mjs'
import { runJobs } from './testing/schedule.mjs'
import { runTestProcess } from './testing/test-process.mjs'

function testFilesIn(folder) {
  const found = []
  let entries
  try {
    entries = readdirSync(folder, { withFileTypes: true })
  } catch (error) {
    if (error.code === 'ENOENT') return found // a package without build output has no tests
    throw error
  }
  for (const entry of entries) {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) found.push(...testFilesIn(path))
    else if (entry.name.endsWith('.test.js')) found.push(path)
  }
  return found.toSorted((a, b) => (a < b ? -1 : 1))
}

/** The path from the root of the source that a compiled test comes from: this is what people know it by. */
const sourceOf = (file) => relative(root, file).replace('/dist/', '/src/').replace(/\.js$/, '.ts')

/**
 * Writes modules that import several of `files` each, so that these share a process. For every other file that saves half a
 * second of processor time, in which it would load the same packages again.
 *
 * @param hasOwnProcess says which files share with no other
 * @param first a module that each process loads before `node:test`
 * @returns `{ path, group }` for each module: `group` has its files
 */
function modulesOf(files, hasOwnProcess, first) {
  const groups = []
  for (const file of files) {
    const last = groups.at(-1)
    const isShared = last !== undefined && last.length < FILES_EACH && ![last[0], file].some(hasOwnProcess)
    if (isShared) last.push(file)
    else groups.push([file])
  }
  return groups.map((group) => {
    const path = join(target, `${relative(root, group[0]).replaceAll(/[\\/]/g, '-')}.mjs`)
    const urls = group.map((file) => JSON.stringify(pathToFileURL(file).href))
    const imports =
      first === undefined
        ? urls.map((url) => `import ${url}\n`)
        : [`import ${JSON.stringify(first)}\n`, ...urls.map((url) => `await import(${url})\n`)]
    writeFileSync(path, imports.join(''))
    return { path, group }
  })
}

/** Files that share a process. More of them would leave one processor idle at the end. */
const FILES_EACH = 5
const report = new Report()

/** Runs a module of `modulesOf`, and reports its results. */
async function runModule(phase, { path, group }) {
  const sources = group.map(sourceOf)
  const sourceOfTest = (file) =>
    // A test that a helper declares names the helper's file.
    file === undefined || group.length === 1
      ? sources.join(', ')
      : sourceOf(file.startsWith('file:') ? fileURLToPath(file) : file)
  const startMs = performance.now()
  const { results, cpuMs } = await runTestProcess(path, fileSeconds * 1000)
  const named = results.map((result) => ({ ...result, source: sourceOfTest(result.file) }))
  report.add({ phase, sources, startMs, endMs: performance.now(), cpuMs, results: named })
}

await setup()
const patterns = process.argv.slice(2)
const wanted = (file) =>
  patterns.length === 0 ||
  patterns.some((pattern) => [sourceOf(file), relative(root, file)].some((path) => path.includes(pattern)))
const acrossPackages = join(root, 'tests')
const files = workspaceFolders()
  .flatMap((folder) => testFilesIn(join(folder, 'dist')))
  // The compiler leaves the output of a source that has been moved or removed.
  .filter((file) => existsSync(join(root, sourceOf(file))))
  .filter(wanted)
const isSimulation = (file) => file.includes('simulation')
const isAcross = (file) => file.startsWith(acrossPackages) && !isSimulation(file)
// Clusters in trouble also look at the time, so they come last, when there is less beside them.
const isCluster = (file) => isAcross(file) && /^(cluster|mixed)-|members/.test(basename(file))
// Files that take a minute start before the others, so that none of them is left to run alone.
const isLong = (file) => /^(golden|mixed|ctl-members|cluster-simulation)/.test(basename(file))
// In CI, long cases keep two processors busy. Elsewhere the cases are short.
const inCi = process.env.CI === 'true'
const processors = inCi ? 2 : Math.max(2, availableParallelism())
const target = mkdtempSync(join(tmpdir(), 'etcd-ts-tests-'))
process.on('exit', () => rmSync(target, { recursive: true, force: true }))
// The processes of the tests do not get the signals of the terminal. They are killed when this one exits.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1))
// Who names files may be on a long search for faults.
const fileSeconds = Number(process.env.ETCD_TS_FILE_SECONDS ?? (patterns.length === 0 ? 1800 : 0))

/**
 * The jobs for those of the files that `isPart` chooses.
 *
 * @param first a module that each process loads before `node:test`
 */
function jobsOf(phase, isPart, concurrency, first) {
  const part = files.filter(isPart)
  const inOrder = [...part.filter(isLong), ...part.filter((file) => !isLong(file))]
  // In CI, files with long cases do not share a process.
  const hasOwnProcess = (file) => inCi && (isSimulation(file) || isAcross(file))
  return modulesOf(inOrder, hasOwnProcess, first).map((module) => ({
    concurrency,
    run: () => runModule(phase, module),
  }))
}

const simulationProcess = new URL('testing/simulation-process.mjs', import.meta.url).href
await Promise.all([
  runJobs([
    // One more than there are processors: files that start servers mostly wait for them.
    ...jobsOf(
      'packages and single members',
      (file) => !isSimulation(file) && !isCluster(file),
      processors + 1,
    ),
    ...jobsOf('clusters', isCluster, inCi ? processors : processors + 1),
  ]),
  runJobs(jobsOf('simulations, at a low priority', isSimulation, processors, simulationProcess)),
])
process.exitCode = report.finish() ? 0 : 1
