// `npm test [-- PATTERN...]`: installs and builds what is missing, then runs every test file whose path contains one of the
// patterns. Ends with `N passed, M failed`, and says how many tests were skipped, and why.
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { basename, join, relative } from 'node:path'
import { run } from 'node:test'
import { pathToFileURL } from 'node:url'
import { inspect } from 'node:util'
import { root, setup, workspaceFolders } from './setup.mjs'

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
    return path
  })
}

const SLOWEST_SHOWN = 20
/** Files that share a process. More of them would leave one processor idle at the end. */
const FILES_EACH = 5
/** How long the tests of each file took, in milliseconds. */
const durations = new Map()
/** The file whose results are being printed. */
let shown = ''

/** Runs `files`, printing what fails as it happens; resolves to the counts. */
async function runFiles(files, concurrency) {
  const counts = { passed: 0, failed: 0, skipped: 0 }
  const stream = run({ files, concurrency })
  const showFile = (file) => {
    if (file === undefined || file === shown) return
    shown = file
    process.stdout.write(`${sourceOf(file)}\n`)
  }
  const addDuration = ({ file, nesting, details }) => {
    if (nesting === 0) durations.set(file, (durations.get(file) ?? 0) + details.duration_ms)
  }
  stream.on('test:pass', (test) => {
    addDuration(test)
    if (test.details.type === 'suite') return
    showFile(test.file)
    if (test.skip === undefined) counts.passed++
    else {
      counts.skipped++
      process.stdout.write(
        `  skipped: ${test.name}${typeof test.skip === 'string' ? ` (${test.skip})` : ''}\n`,
      )
    }
  })
  stream.on('test:fail', (test) => {
    addDuration(test)
    const error = test.details.error
    if (test.details.type === 'suite' || error?.failureType === 'subtestsFailed') return
    counts.failed++
    showFile(test.file)
    const cause = error?.cause ?? error
    const text = cause instanceof Error ? inspect(cause) : String(cause)
    process.stdout.write(`  FAILED: ${test.name}\n${text.replace(/^/gm, '    ')}\n`)
  })
  stream.on('test:stdout', (output) => process.stdout.write(output.message))
  stream.on('test:stderr', (output) => process.stderr.write(output.message))
  for await (const event of stream) void event
  return counts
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

/** Runs those of the files that `isPart` chooses; `first` is a module that each process loads before `node:test`. */
function runPart(isPart, concurrency, first) {
  const part = files.filter(isPart)
  const inOrder = [...part.filter(isLong), ...part.filter((file) => !isLong(file))]
  // In CI, files with long cases do not share a process.
  const hasOwnProcess = (file) => inCi && (isSimulation(file) || isAcross(file))
  return runFiles(modulesOf(inOrder, hasOwnProcess, first), concurrency)
}

async function runInRealTime() {
  // One more than there are processors: files that start servers mostly wait for them.
  const others = await runPart((file) => !isSimulation(file) && !isCluster(file), processors + 1)
  return [others, await runPart(isCluster, inCi ? processors : processors + 1)]
}

const simulationProcess = new URL('simulation-process.mjs', import.meta.url).href
const runs = (
  await Promise.all([runInRealTime(), runPart(isSimulation, processors, simulationProcess)])
).flat()
rmSync(target, { recursive: true })
process.stdout.write(`${files.length} files in ${(performance.now() / 1000).toFixed(0)} s; the slowest:\n`)
for (const [file, ms] of [...durations].sort((a, b) => b[1] - a[1]).slice(0, SLOWEST_SHOWN))
  process.stdout.write(`${(ms / 1000).toFixed(1).padStart(7)} s  ${sourceOf(file)}\n`)
const total = (field) => runs.reduce((sum, counts) => sum + counts[field], 0)
const passed = total('passed')
const failed = total('failed')
const skipped = total('skipped')
process.stdout.write(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}\n`)
process.exit(failed > 0 || passed === 0 ? 1 : 0)
