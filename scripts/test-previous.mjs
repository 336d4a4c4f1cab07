// @ts-check
// `npm run test:previous [-- PATTERN...]`: checks that what worked with the previous release works with this checkout, for the files
// whose name, as the run prints it, contains one of the patterns. See tests/README.md.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { buildPrevious } from './previous/build.mjs'
import { exceptions } from './previous/exceptions.mjs'
import { root, setup } from './setup.mjs'
import { Report } from './testing/report.mjs'
import { runJobs } from './testing/schedule.mjs'
import { readTestFile } from './testing/test-files.mjs'
import { runTestProcess, timeoutSecondsOf } from './testing/test-process.mjs'

/** @typedef {{ name: string, statements: string[] }} Job the statements of a module that runs one test file */
/** @typedef {{ name: string, suites?: string[], outcome?: { kind: string, text: string } }} Result */

/** The tests of the previous release always start today's programs, and import today's `packages`. */
const PASSES = [
  {
    title: 'new-client',
    files: /^tests\/src\/(etcd|ctl)\//,
    // The client's error classes come from the first.
    packages: ['@etcd-ts/api', '@etcd-ts/client', '@etcd-ts/server'],
  },
  { title: 'old-client', files: /^tests\/src\/etcd\//, packages: [] },
]

const { positionals: patterns } = parseArgs({ allowPositionals: true })
const previous = buildPrevious()
await setup()
// The exceptions name tests of the CI tier, whose titles may include their seeds.
delete process.env['ETCD_TS_SCALE']
delete process.env['ETCD_TS_SEED']
process.env['ETCD_TS_PREVIOUS'] = join(previous, 'bin', 'etcd')
// As in test.mjs.
process.env['TEST_POISON_BUFFERS'] = '1'
process.umask(0o022)

/** @type {(...path: string[]) => string} */
const literalUrl = (...path) => JSON.stringify(pathToFileURL(join(...path)))

/** @type {(tree: string, path: string) => string[]} */
const importsOf = (tree, path) =>
  [
    ...['flush-events.mjs', 'internal-errors.mjs'].map((name) => join(tree, 'scripts', 'testing', name)),
    path,
  ].map((file) => `await import(${literalUrl(file)})`)

/** @type {typeof import('./testing/test-files.mjs')} */
const { findTestFiles } = await import(pathToFileURL(join(previous, 'scripts/testing/test-files.mjs')).href)
const upgrade = readTestFile(join(root, 'tests/src/releases/upgrade.test.ts'))
/** @type {Job[]} */
const jobs = [
  { name: upgrade.source, statements: importsOf(root, upgrade.path) },
  ...PASSES.flatMap(({ title, files, packages }) =>
    findTestFiles()
      .filter(({ source, tier }) => files.test(source) && tier !== 'long')
      .map(({ source, path }) => ({
        name: `${title}/${source.replace('tests/src/', '')}`,
        statements: [
          `import { redirect } from ${literalUrl(root, 'scripts/previous/redirect.mjs')}`,
          `await redirect(${literalUrl(previous, '/')}, ${JSON.stringify(packages)})`,
          ...importsOf(previous, path),
        ],
      })),
  ),
]
for (const { file } of exceptions)
  if (!jobs.some(({ name }) => name === file)) throw new Error(`An exception names the unknown file ${file}`)
const selected = jobs.filter(
  ({ name }) => patterns.length === 0 || patterns.some((part) => name.includes(part)),
)
if (selected.length === 0) throw new Error(`No test file matches ${patterns.join(' ')}`)

const report = new Report()
const target = mkdtempSync(join(tmpdir(), 'etcd-ts-tests-'))
process.on('exit', () => rmSync(target, { recursive: true, force: true }))
// Test processes do not get the terminal's signals. They are killed when this process exits.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1))

/**
 * Counts the failures that are exceptions as skipped, and fails an exception whose test has passed or was not found.
 *
 * @param {string} file
 * @param {Result[]} results
 */
function applyExceptions(file, results) {
  for (const { test, reason } of exceptions.filter((exception) => exception.file === file)) {
    const result = results.find(({ suites = [], name }) => [...suites, name].join(' > ') === test)
    const kind = result?.outcome?.kind
    if (result !== undefined && kind === 'failed')
      result.outcome = { kind: 'skipped', text: `exception: ${reason}` }
    else if (kind !== 'skipped') {
      const text = 'This test does not fail. Remove it from scripts/previous/exceptions.mjs.'
      results.push({ name: test, outcome: { kind: 'failed', text } })
    }
  }
}

/** @param {Job} job */
async function run({ name, statements }) {
  const module = join(target, `${name.replaceAll('/', '-')}.mjs`)
  writeFileSync(module, statements.join('\n'))
  const startMs = performance.now()
  const timeoutMs = timeoutSecondsOf(/** @type {never} */ (process.env)) * 1000
  const { results, cpuMs } = await runTestProcess(module, timeoutMs)
  applyExceptions(name, results)
  const named = results.map((result) => ({ ...result, source: name }))
  const phase = name.split('/')[0]
  const costs = [...cpuMs.values()].map((ms) => [name, ms])
  report.add({ phase, sources: [name], startMs, endMs: performance.now(), costs, results: named })
}

const concurrency = Math.max(2, availableParallelism())
await runJobs(selected.map((job) => ({ concurrency, run: () => run(job) })))
process.exitCode = report.finish(undefined) ? 0 : 1
