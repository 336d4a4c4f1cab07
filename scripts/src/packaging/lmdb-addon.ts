/**
 * Compiles lmdb's addon from the sources in its npm package, because the prebuilt one needs glibc 2.34. The compiler and the headers and
 * libraries of an older glibc come from conda-forge. The toolchain and the result are kept for all checkouts of a user.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
} from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { RHEL_8 } from './system-libraries.ts'
import { manifestIn, root } from './tree.ts'

const [cpu, condaPlatform] = process.arch === 'arm64' ? ['aarch64', 'linux-aarch64'] : ['x86_64', 'linux-64']
const TARGET = `${cpu}-conda-linux-gnu`
const TOOLS = [`gxx_impl_${condaPlatform}=14`, `sysroot_${condaPlatform}=${RHEL_8.GLIBC}`]

// The sources and flags are those of lmdb's binding.gyp for Node-API, in node-gyp's debug configuration. lmdb publishes that build: it
// has the assertions, and is not optimized.
const LMDB_RELEASE = '3.5.12'
const LIBLMDB = 'dependencies/lmdb/libraries/liblmdb'
const C_SOURCES = [
  `${LIBLMDB}/mdb.c`,
  `${LIBLMDB}/midl.c`,
  `${LIBLMDB}/chacha8.c`,
  'dependencies/lz4/lib/lz4.c',
]
const CXX_SOURCES = 'lmdb-js writer env compression ordered-binary misc txn dbi cursor v8-functions'
  .split(' ')
  .map((name) => `src/${name}.cpp`)
const C_FLAGS = [
  '-w -O0 -fPIC -pthread -fvisibility=hidden',
  '-DMDB_MAXKEYSIZE=0 -DMDB_USE_ROBUST -DNAPI_DISABLE_CPP_EXCEPTIONS',
  '-DNODE_GYP_MODULE_NAME=lmdb -DBUILDING_NODE_EXTENSION -D_LARGEFILE_SOURCE -D_FILE_OFFSET_BITS=64 -DDEBUG -D_DEBUG',
  `-I${LIBLMDB} -Idependencies/lz4/lib -I../node-addon-api`,
].flatMap((line) => line.split(' '))
const CXX_FLAGS =
  '-std=gnu++17 -fno-rtti -fno-exceptions -fno-strict-aliasing -fvisibility-inlines-hidden'.split(' ')
const LINK_FLAGS = [
  '-shared',
  '-pthread',
  '-static-libstdc++',
  '-static-libgcc',
  // Hides the addon's copy of the C++ library, so that its calls are not bound to the copy that Node has loaded.
  '-Wl,--exclude-libs=ALL,--gc-sections,--strip-debug',
  // conda-forge's own specs would make the addon search the toolchain's directory for libraries.
  '-specs=builtin.specs',
]

export function hasMicromamba(): boolean {
  return spawnSync('micromamba', ['--version']).error === undefined
}

/** @returns the directory `name` in the cache, which `fill` has filled for these `inputs`, now or earlier */
function cached(name: string, inputs: unknown, fill: (directory: string) => void): string {
  const key = createHash('sha256').update(JSON.stringify(inputs)).digest('hex').slice(0, 16)
  const path = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'etcd-ts', `${name}-${key}`)
  if (existsSync(path)) return path
  console.error(`Making ${path} (once) ...`)
  mkdirSync(dirname(path), { recursive: true })
  // Interrupted work must not be taken for complete.
  const partial = mkdtempSync(`${path}.partial-`)
  try {
    fill(partial)
    renameSync(partial, path)
  } catch (error) {
    // Another process may have finished first.
    if (!existsSync(path)) throw error
  } finally {
    rmSync(partial, { recursive: true, force: true })
  }
  return path
}

/** @returns the prefix of the toolchain. GCC finds its files relative to itself, so it still works after the rename. */
function toolchain(): string {
  const directory = cached('toolchain', TOOLS, (partial) => {
    const options = ['--yes', '--quiet', '--override-channels', '--channel=conda-forge']
    execFileSync('micromamba', ['create', ...options, '--prefix', join(partial, 'env'), ...TOOLS])
  })
  return join(directory, 'env')
}

/** @returns the path of the compiled addon */
export function compileLmdb(): string {
  const cwd = join(root, 'node_modules', 'lmdb')
  if (manifestIn(cwd).version !== LMDB_RELEASE)
    throw new Error('lmdb has changed: check scripts/src/packaging/lmdb-addon.ts against its binding.gyp')
  const { version: wrapperVersion } = manifestIn(join(cwd, '..', 'node-addon-api'))
  const inputs = [LMDB_RELEASE, wrapperVersion, process.version, TOOLS, C_FLAGS, CXX_FLAGS, LINK_FLAGS]
  const directory = cached('lmdb', [...inputs, C_SOURCES, CXX_SOURCES], (partial) => {
    const prefix = toolchain()
    const nodeHeaders = join(dirname(process.execPath), '..', 'include', 'node')
    // Variables such as CPATH and LIBRARY_PATH would bring in this machine's glibc.
    const run = (tool: string, args: readonly string[]): unknown =>
      execFileSync(join(prefix, 'bin', `${TARGET}-${tool}`), args, { cwd, env: { TMPDIR: partial } })
    const objects = [...C_SOURCES, ...CXX_SOURCES].map((source, i) => {
      const object = join(partial, `${i}.o`)
      const flags = C_SOURCES.includes(source) ? C_FLAGS : [...C_FLAGS, ...CXX_FLAGS]
      run('gcc', [...flags, `-I${nodeHeaders}`, '-c', source, '-o', object])
      return object
    })
    const addon = join(partial, 'lmdb.node')
    run('g++', [...LINK_FLAGS, ...objects, '-o', addon])
    for (const object of objects) rmSync(object)
    for (const path of [cwd, nodeHeaders, dirname(partial)])
      if (readFileSync(addon).includes(path)) throw new Error(`lmdb's compiled addon contains ${path}`)
  })
  return join(directory, 'lmdb.node')
}

/** Replaces lmdb's prebuilt addons in `tree`, including the one that some releases of Node would prefer. */
export function useCompiledLmdb(tree: string): void {
  const directory = join(tree, 'node_modules', '@lmdb', `lmdb-linux-${process.arch}`)
  for (const name of readdirSync(directory)) if (name.endsWith('.node')) rmSync(join(directory, name))
  cpSync(compileLmdb(), join(directory, 'node.napi.glibc.node'))
}

/** @returns a command that runs the program after it on the glibc for which the addon is compiled */
export function oldGlibcLoader(): string[] {
  const prefix = toolchain()
  const glibc = join(prefix, TARGET, 'sysroot', 'lib64')
  return [join(glibc, `ld-${RHEL_8.GLIBC}.so`), '--library-path', `${glibc}:${join(prefix, 'lib')}`]
}
