// Loads a program that the build has put into one file, with the code that V8 compiled for it in an earlier run: compiling takes
// half of the time of a short command. Node finds this file through links to the programs, too.
const { checkNode, loadAddon } = require('./system.js')
checkNode()
const { readFileSync, renameSync, writeFileSync } = require('node:fs')
const paths = require('node:path')
const { Script } = require('node:vm')

/** Like `load`, for a program that has the process to itself. */
exports.loadMain = function loadMain(name) {
  process.on('uncaughtException', (error) => {
    if (error && error.code === 'ERR_UNSUPPORTED_SYSTEM') {
      console.error(error.message)
      process.exit(1)
    }
    require('../dist/stack-trace.js').exitWithTrace(error)
  })
  return exports.load(name)
}

/** @returns what the program exports */
exports.load = function load(name) {
  const path = paths.join(__dirname, '..', 'dist', `${name}.js`)
  const source = readIfThere(path)
  if (source === undefined) {
    console.error(`${name} is not built yet: run \`npm run build\` in its folder`)
    process.exit(1)
  }
  const compiledPath = `${path}.compiled-${process.version}-${process.arch}`
  const cachedData = compiledOf(source, readIfThere(compiledPath))
  // esbuild escapes what is not ASCII.
  const text = `(function (exports, require, module, __filename, __dirname) {${source.latin1Slice()}\n})`
  const script = new Script(text, { filename: path, cachedData })
  if (cachedData === undefined || script.cachedDataRejected)
    process.once('exit', () => keepCompiled(compiledPath, source, script.createCachedData()))
  else if (name === 'server') for (const bytes of [source, cachedData]) release(bytes)
  const module = { exports: {} }
  script.runInThisContext()(module.exports, requireFrom(path), module, path, paths.dirname(path))
  return module.exports
}

/** When V8 optimizes a function, by the major version of Node: the usual flag, and the one for a server. */
const optimizing = {
  20: ['--interrupt-budget=67584', '--interrupt-budget=10000'],
  22: ['--invocation-count-for-turbofan=3000', '--invocation-count-for-turbofan=1000'],
}

let hasServerFlags = false

/**
 * Sets V8's flags for a server, unless they are set.
 *
 * V8 optimizes functions sooner than usual. Otherwise a member with few calls takes thousands of them to get fast, because the V8 of
 * these versions has nothing between quick compiling and full optimization.
 *
 * The main thread collects young garbage alone, which takes a few milliseconds. If other threads help, it waits for the last of
 * them, and on a busy machine that one may have to wait for a processor.
 *
 * The whole heap is collected when it has three times its size. Usually a heap as small as a server's may grow by little, and the
 * buffers of requests count, too: under load, V8 would look at all of it several times a second.
 *
 * Kept code fits only the flags with which it was made: this comes after `load`, and ends before the code of this run is kept.
 * The same goes for the code of Node's own modules, so a member sets the flags after it has loaded these and started its threads.
 */
exports.setServerFlags = function setServerFlags() {
  if (hasServerFlags) return
  hasServerFlags = true
  const { setFlagsFromString } = require('node:v8')
  const flags = [
    ['--parallel-scavenge', '--no-parallel-scavenge'],
    ['--heap-growing-percent=0', '--heap-growing-percent=200'],
  ]
  const sooner = optimizing[process.versions.node.split('.')[0]]
  // A value on Node's command line takes precedence.
  const isGiven = (flag) => process.execArgv.some((word) => word.startsWith(flag.replace(/\d+$/, '')))
  if (sooner !== undefined && !isGiven(sooner[0])) flags.push(sooner)
  for (const [, ours] of flags) setFlagsFromString(ours)
  process.prependOnceListener('exit', () => {
    for (const [usual] of flags) setFlagsFromString(usual)
  })
}

function readIfThere(path) {
  try {
    return readFileSync(path)
  } catch (error) {
    if (error.code !== 'ENOENT') throw error
    return undefined
  }
}

/** `node:module` takes a while to load, and few commands need a package or another program. */
function requireFrom(path) {
  return (name) => {
    if (name.startsWith('node:')) return require(name)
    if (/^\.\/[^/]+\.js$/.test(name)) return exports.load(paths.basename(name, '.js'))
    return loadAddon(paths.basename(name), () => require('node:module').createRequire(path)(name))
  }
}

/**
 * V8 believes what it is given, so that a damaged file, or one of another source, would end the process. The file holds the
 * source and twice the code: comparing them is done before a digest is even loaded.
 *
 * @returns undefined when there is none, or it is not whole
 */
function compiledOf(source, file) {
  if (file === undefined || !file.subarray(0, source.length).equals(source)) return undefined
  const middle = (source.length + file.length) / 2
  const compiled = file.subarray(source.length, middle)
  return compiled.length > 0 && compiled.equals(file.subarray(middle)) ? compiled : undefined
}

/**
 * Moves the memory of a file into a buffer that nobody has, which V8 frees soon. A quiet member would keep these megabytes until its
 * first full garbage collection. Short commands do without, because Node loads its cryptography for this.
 */
function release({ buffer }) {
  structuredClone(buffer, { transfer: [buffer] })
}

/** Keeps what was compiled until now. */
function keepCompiled(path, source, compiled) {
  const temporary = `${path}.${process.pid}`
  try {
    writeFileSync(temporary, Buffer.concat([source, compiled, compiled]))
    renameSync(temporary, path)
  } catch {
    // Whoever runs a program need not be allowed to write beside it.
  }
}
