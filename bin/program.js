// Loads a bundled program with the V8 code cache from an earlier run, because compiling takes half the time of a
// short command. Node resolves this file through symlinks to the programs too.
const { checkNode, loadAddon } = require('./system.js')
checkNode()
const { readFileSync, renameSync, writeFileSync } = require('node:fs')
const paths = require('node:path')
const { Script } = require('node:vm')

/** What a standalone executable has instead of dist/ (`packages/platform/src/standalone/assets.ts`). */
const standalone = process[Symbol.for('etcd-ts.standalone')]

/** Like `load`, for a program that owns the process. */
exports.loadMain = function loadMain(name) {
  const { dieWithoutReset, handleSignalsLikeGo } = require('./signals.js')
  handleSignalsLikeGo()
  // Our programs leave the standard streams as they are (`keepStreamFlags` in `platform`), but a preload may have changed them.
  const resetsStreams = process.getActiveResourcesInfo().some((kind) => /^(Pipe|TCPSocket)Wrap$/.test(kind))
  if (!resetsStreams) dieWithoutReset()
  require('./exit.js').exitWithoutWaiting({ resetsStreams })
  process.on('uncaughtException', (error) => {
    if (error && error.code === 'ERR_UNSUPPORTED_SYSTEM') exitWith(error.message)
    exports.load('stack-trace').exitWithTrace(error)
  })
  return exports.load(name)
}

/** @returns the program's exports */
exports.load = function load(name) {
  if (standalone) return standalone.load(name)
  const path = paths.join(__dirname, '..', 'dist', `${name}.js`)
  const source = readIfThere(path)
  if (source === undefined) exitWith(`${name} is not built yet: run \`npm run build\` in its directory`)
  const compiledPath = `${path}.compiled-${process.version}-${process.arch}`
  const cachedData = compiledOf(source, readIfThere(compiledPath))
  // esbuild escapes non-ASCII characters, so Latin-1 is a valid and fast decoding.
  const text = `(function (exports, require, module, __filename, __dirname) {${source.latin1Slice()}\n})`
  const script = new Script(text, { filename: path, cachedData })
  if (cachedData === undefined || script.cachedDataRejected)
    process.once('exit', () => keepCompiled(compiledPath, source, script.createCachedData()))
  else if (name === 'server') for (const bytes of [source, cachedData]) release(bytes)
  const module = { exports: {} }
  script.runInThisContext()(module.exports, requireFrom(path), module, path, paths.dirname(path))
  return module.exports
}

/**
 * Resets the flag that has sized the young generation, which keeps its size. With any flag changed, V8 rejects the code
 * cache of Node's own modules, and a member would take a quarter longer to start.
 */
exports.forgetHeapFlag = function forgetHeapFlag() {
  require('node:v8').setFlagsFromString('--max-semi-space-size=0')
}

/** `console.error` would make a pipe non-blocking. */
function exitWith(message) {
  try {
    writeFileSync(2, `${message}\n`)
  } finally {
    process.exit(1)
  }
}

function readIfThere(path) {
  try {
    return readFileSync(path)
  } catch (error) {
    if (error.code !== 'ENOENT') throw error
    return undefined
  }
}

/** `node:module` is slow to load, and few commands need a package or another bundle. */
function requireFrom(path) {
  return (name) => {
    if (name.startsWith('node:')) return require(name)
    if (/^\.\/[^/]+\.js$/.test(name)) return exports.load(paths.basename(name, '.js'))
    return loadAddon(paths.basename(name), () => require('node:module').createRequire(path)(name))
  }
}

/**
 * Validates a cache file. V8 trusts cached data, so a corrupt or stale file would crash the process. The file holds
 * the source and two copies of the code, because comparing them is faster than loading `node:crypto` for a checksum.
 *
 * @returns undefined if the file is missing, stale or corrupt
 */
function compiledOf(source, file) {
  if (file === undefined || !file.subarray(0, source.length).equals(source)) return undefined
  const middle = (source.length + file.length) / 2
  const compiled = file.subarray(source.length, middle)
  return compiled.length > 0 && compiled.equals(file.subarray(middle)) ? compiled : undefined
}

/**
 * Detaches a buffer, so that V8 frees its memory soon. An idle member would otherwise keep these megabytes until its
 * first full garbage collection. Short commands skip this, because it makes Node load its crypto module.
 */
function release({ buffer }) {
  structuredClone(buffer, { transfer: [buffer] })
}

/** Saves the code cache atomically. */
function keepCompiled(path, source, compiled) {
  const temporary = `${path}.${process.pid}`
  try {
    writeFileSync(temporary, Buffer.concat([source, compiled, compiled]))
    renameSync(temporary, path)
  } catch {
    // The installation directory may be read-only.
  }
}
