// `npm test [-- --all | PATTERN...]`: installs and builds what is missing, then runs the test files whose path contains one of the
// patterns. Without an argument and without `CI=true` it makes a quick run (tests/README.md). The last line is `N passed, M failed`.
// `--long-cases` runs only the tests that the testkit's `longCase` marks.
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { basename, join, relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { root, setup, workspaceFolders } from './setup.mjs'
import { isInQuickRun } from './testing/quick-run.mjs'
import { Report } from './testing/report.mjs'
import { runJobs } from './testing/schedule.mjs'
import { runTestProcess, timeoutSecondsOf } from './testing/test-process.mjs'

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

/** The source file of a compiled test, relative to the repository's root. */
const sourceOf = (file) => relative(root, file).replace('/dist/', '/src/').replace(/\.js$/, '.ts')

/**
 * Whether a file, or a helper beside it that it imports, uses `longCase`. Other files must stay out of such a run: a process without
 * any test runs its `before` hooks but not its `after` hooks, and never exits.
 */
function hasLongCases(file) {
  const helpers = readFileSync(file, 'utf8').match(/(?<=^import .* from ['"])\.\/[^'"]+/gm) ?? []
  const paths = [file, ...helpers.map((helper) => join(file, '..', helper))]
  return paths.some((path) => existsSync(path) && readFileSync(path, 'utf8').includes('longCase('))
}

/**
 * Divides files into the groups that share a process. Sharing saves about a second of CPU time per file, which a new process would
 * spend on loading and optimizing the same packages. The groups shrink towards the end, so that all CPUs finish together.
 */
function groupsOf(files) {
  const groups = files.filter(isLong).map((file) => [file])
  const rest = files.filter((file) => !isLong(file))
  while (rest.length > 0) groups.push(rest.splice(0, Math.min(GROUP_FILES_MAX, Math.ceil(rest.length / 4))))
  return groups
}

/**
 * Writes a module that imports the files of a group.
 *
 * @param preload URL of a module that must run before `node:test` is loaded, if any
 * @returns the module's path
 */
function writeModule(group, preload) {
  const path = join(target, `${relative(root, group[0]).replaceAll(/[\\/]/g, '-')}.mjs`)
  const hooks = ['flush-events.mjs', 'internal-errors.mjs'].map((name) =>
    join(root, 'scripts', 'testing', name),
  )
  const files = [...hooks, ...group]
  const urls = files.map((file) => JSON.stringify(pathToFileURL(file).href))
  const imports =
    preload === undefined
      ? urls.map((url) => `import ${url}\n`)
      : [`import ${JSON.stringify(preload)}\n`, ...urls.map((url) => `await import(${url})\n`)]
  writeFileSync(path, imports.join(''))
  return path
}

const GROUP_FILES_MAX = 6
const report = new Report()

/** Runs a group of files in one process, and reports its results. */
async function runGroup(group, { phase, preload, timeoutFactor = 1 }) {
  const path = writeModule(group, preload)
  const sources = group.map(sourceOf)
  const sourceOfTest = (file) =>
    // A test that a helper declares names the helper's file.
    file === undefined || group.length === 1
      ? sources.join(', ')
      : sourceOf(file.startsWith('file:') ? fileURLToPath(file) : file)
  const startMs = performance.now()
  const { results, cpuMs } = await runTestProcess(path, timeoutSeconds * timeoutFactor * 1000, nodeFlags)
  const named = results.map((result) => ({ ...result, source: sourceOfTest(result.file) }))
  report.add({ phase, sources, startMs, endMs: performance.now(), cpuMs, results: named })
}

await setup()
// Overwrites every lent buffer when its loan ends (packages/platform/src/borrowed.ts).
process.env.TEST_POISON_BUFFERS = '1'
const inCi = process.env.CI === 'true'
const isQuick = !inCi && process.argv.length === 2
if (isQuick) process.env.ETCD_TS_QUICK = '1'
const onlyLongCases = process.argv.includes('--long-cases')
if (onlyLongCases) process.env.ETCD_TS_SCALE ||= '1'
// Node 20 would miss the cases inside a suite, so it runs all tests of these files.
const nodeFlags = onlyLongCases && parseInt(process.versions.node) >= 22 ? ['--test-only'] : []
const patterns = process.argv.slice(2).filter((word) => !['--all', '--long-cases'].includes(word))
const matches = (file) =>
  patterns.length === 0 ||
  patterns.some((pattern) => [sourceOf(file), relative(root, file)].some((path) => path.includes(pattern)))
const matching = workspaceFolders()
  .flatMap((folder) => testFilesIn(join(folder, 'dist')))
  // The compiler leaves the output of a source that has been moved or removed.
  .filter((file) => existsSync(join(root, sourceOf(file))))
  .filter(matches)
  .filter((file) => !onlyLongCases || hasLongCases(file))
if (matching.length === 0) {
  console.error(
    `No test file${onlyLongCases ? ' with long cases' : ''} has a path that contains ${patterns.join(' or ')}`,
  )
  process.exit(1)
}
const files = isQuick ? matching.filter((file) => isInQuickRun(sourceOf(file))) : matching
const isSimulation = (file) => sourceOf(file).includes('simulation')
// Its clients send at a fixed rate that takes more than one CPU. With less, a member that joins takes a minute to catch up.
const isSoak = (file) => basename(file) === 'cluster-soak.test.js'
// Cluster tests are sensitive to timing, so they run with fewer processes beside them.
const isCluster = (file) =>
  sourceOf(file).startsWith('tests') &&
  !isSimulation(file) &&
  !isSoak(file) &&
  /^(cluster|mixed)-|members/.test(basename(file))
const isPackage = (file) => sourceOf(file).startsWith('packages') && !isSimulation(file)
const isSingleMember = (file) => ![isPackage, isSimulation, isCluster, isSoak].some((is) => is(file))
// Files that take a minute start first, each in its own process, so that none of them is left running alone at the end.
const isLong = (file) =>
  !isQuick &&
  /^(golden|mixed-(releases|v2)|ctl-members|cluster-simulation|backup-model|docker-engine)\.test/.test(
    basename(file),
  )
const processors = Math.max(2, availableParallelism())
const target = mkdtempSync(join(tmpdir(), 'etcd-ts-tests-'))
process.on('exit', () => rmSync(target, { recursive: true, force: true }))
// Test processes are detached from the terminal and do not get its signals. They are killed when this process exits.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1))
const timeoutSeconds = timeoutSecondsOf(process.env)

/** The jobs for the files that `isPart` selects. */
function jobsOf(isPart, { concurrency, ...options }) {
  return groupsOf(files.filter(isPart)).map((group) => ({ concurrency, run: () => runGroup(group, options) }))
}

await Promise.all([
  runJobs([
    // These leave the most CPU time idle, so they run while the simulations can still use it.
    ...jobsOf(isCluster, { phase: 'clusters', concurrency: inCi ? processors : processors + 1 }),
    // One more than there are CPUs: files that start servers spend much of their time waiting.
    ...jobsOf(isSingleMember, { phase: 'single members', concurrency: processors + 1 }),
    // These are short and seldom wait, so all CPUs are busy until the end.
    ...jobsOf(isPackage, { phase: 'packages', concurrency: processors + 1 }),
  ]),
  runJobs(
    jobsOf(isSimulation, {
      phase: 'simulations, at a low priority',
      concurrency: processors,
      preload: new URL('testing/simulation-process.mjs', import.meta.url).href,
      // Simulations run at low priority, so they may get little CPU time.
      timeoutFactor: 6,
    }),
  ),
])
await runJobs(jobsOf(isSoak, { phase: 'the soak run, alone', concurrency: 1 }))
const note =
  `Quick run: ${matching.length - files.length} slow test files and the tests that need external programs were left out; ` +
  '`npm test -- --all` or `npm test -- PATH` runs them.'
process.exitCode = report.finish(isQuick ? note : undefined) ? 0 : 1
