// Enforces the dependency rules of ARCHITECTURE.md, which `tsc` does not check: a package imports only lower packages that
// its package.json declares, a directory imports only from lower layers, and no files import each other in a cycle.
// Usage: node scripts/check-imports.mjs [ROOT]
import { existsSync, readFileSync, readdirSync } from 'node:fs'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { root as ownRoot, workspaceFolders } from './setup.mjs'

const allowed = {
  platform: [],
  api: ['platform'],
  grpc: ['platform'],
  raft: [],
  wal: ['api', 'platform'],
  backend: ['platform'],
  mvcc: ['api', 'backend', 'platform'],
  lease: ['api', 'backend', 'platform'],
  auth: ['api', 'backend'],
  v2store: ['api', 'platform'],
  'data-dir': ['api', 'platform', 'raft', 'wal', 'backend', 'mvcc', 'v2store'],
  client: ['api', 'grpc', 'platform'],
  console: ['api', 'client'],
  ctl: ['api', 'grpc', 'client', 'data-dir', 'platform', 'server'],
  server: [
    'api',
    'grpc',
    'client',
    'raft',
    'wal',
    'backend',
    'mvcc',
    'lease',
    'auth',
    'v2store',
    'data-dir',
    'platform',
  ],
}

/** The directories of a package, highest layer first. Within a layer, and in a package that is not listed, they only have to be acyclic. */
const layers = {
  client: [
    'testing',
    'otel',
    'web',
    'recipes',
    'key-tools',
    'diagnostics',
    'history',
    'etcd',
    'core',
    'options',
  ],
  server: [
    'proxy',
    'member',
    'self-healing',
    'storage',
    'transport',
    'api',
    'state-machine',
    'consensus',
    'common',
  ],
}

/** Imports from lower layers that are barred too. The patterns match paths below `src`. */
const barred = {
  server: [
    {
      from: /^state-machine\/apply\//,
      to: /^common\/config\//,
      reason: 'the result of an entry must not depend on flags',
    },
    { from: /./, to: /^self-healing\/(?!index\.ts$)/, reason: 'only index.ts of that layer is public' },
  ],
}

function sourcesIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return sourcesIn(path)
    return /\.tsx?$/.test(entry.name) ? [path] : []
  })
}

/** The last line of an import or re-export. */
const IMPORT = /^(?:import|export|\}).*\bfrom '([^']+)'$/gm
/** Tests and their helpers may import from any layer. */
const isForTests = (path) => path.endsWith('.test.ts') || path.split(sep).includes('testing')

/** Violations between packages. `imports`: [file, specifier], ... */
function packageViolations(name, manifest, imports) {
  const declared = { ...manifest.dependencies, ...manifest.devDependencies }
  const violations = Object.keys(manifest.dependencies ?? {}).flatMap((dependency) => {
    const sibling = /^@etcd-ts\/(.*)$/.exec(dependency)?.[1]
    const isAbove = sibling && allowed[name] && !allowed[name].includes(sibling)
    return isAbove ? [`${name} may not depend on ${sibling}`] : []
  })
  for (const [file, specifier] of imports) {
    if (specifier.startsWith('.') || specifier.startsWith('node:')) continue
    const dependency = specifier
      .split('/')
      .slice(0, specifier.startsWith('@') ? 2 : 1)
      .join('/')
    if (!(dependency in declared))
      violations.push(`${file} imports ${dependency}, which ${name}/package.json does not declare`)
  }
  return violations
}

/** Violations between the directories of `src`. Its top-level files are left to the cycle check. */
function layerViolations(name, root, src, imports, order) {
  const directoryOf = (path) => relative(src, path).split(sep)[0]
  const edges = imports
    .filter(([file, specifier]) => specifier.startsWith('.') && !isForTests(file))
    .map(([file, specifier]) => [file, resolve(root, dirname(file), specifier)])
    .filter(([file, target]) => [join(root, file), target].every((path) => path.startsWith(src + sep)))
    .map(([file, target]) => ({ file, target, from: directoryOf(join(root, file)), to: directoryOf(target) }))
    .filter(({ from, to }) => from !== to)
  if (order !== undefined) {
    const unknown = readdirSync(src, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && !order.includes(entry.name))
      .map((entry) => `${name}/src/${entry.name} has no layer in scripts/check-imports.mjs`)
    // Top-level files are entry points, above every layer.
    const upward = edges.filter(({ from, to }) => order.indexOf(to) < order.indexOf(from))
    return [
      ...unknown,
      ...edges.flatMap(({ file, target }) =>
        (barred[name] ?? [])
          .filter(
            ({ from, to }) => from.test(relative(src, join(root, file))) && to.test(relative(src, target)),
          )
          .map(({ reason }) => `${file} imports ${relative(src, target)}, but ${reason}`),
      ),
      ...order.flatMap((layer) => layerViolations(name, root, join(src, layer), imports)),
      ...upward.map(
        ({ file, target }) => `${file} imports ${relative(src, target)}, which is in a higher layer`,
      ),
    ]
  }
  const reaches = (from, to, seen = new Set()) =>
    from === to ||
    edges.some((edge) => edge.from === from && !seen.has(edge.to) && reaches(edge.to, to, seen.add(from)))
  const isDirectory = (place) => !/\.tsx?$/.test(place)
  return edges
    .filter(({ from, to }) => (isDirectory(from) || isDirectory(to)) && reaches(to, from))
    .map(
      ({ file, target }) =>
        `${file} imports ${relative(src, target)}, which creates a cycle between directories`,
    )
}

/** Reports each import that closes a cycle. Type-only imports count, because they couple files just the same. */
function cycleViolations(imports) {
  const targets = new Map()
  for (const [file, specifier] of imports) {
    if (!specifier.startsWith('.')) continue
    targets.set(file, (targets.get(file) ?? new Set()).add(join(dirname(file), specifier)))
  }
  const violations = []
  const visited = new Set()
  const visit = (file, path) => {
    if (path.includes(file)) {
      violations.push(`import cycle: ${[...path.slice(path.indexOf(file)), file].join(' -> ')}`)
    } else if (!visited.has(file)) {
      visited.add(file)
      for (const target of targets.get(file) ?? []) visit(target, [...path, file])
    }
  }
  for (const file of targets.keys()) visit(file, [])
  return violations
}

/** A comparison with a particular release, or of two versions' numbers. */
const VERSION_COMPARISON = /\b(?:isAtLeast|isOlderRelease|compareMinors|compareVersions)\b|\.minor\b/

/** In the server, only `compat/` and `membership/` compare versions. The rest reads the rules of `compat/rules.ts`. */
function versionViolations(name, root, src) {
  if (name !== 'server') return []
  return sourcesIn(src)
    .filter(
      (path) => !isForTests(path) && !['compat', 'membership'].includes(relative(src, path).split(sep)[1]),
    )
    .filter((path) => VERSION_COMPARISON.test(readFileSync(path, 'utf8')))
    .map((path) => `${relative(root, path)} compares versions: add a rule to compat/rules.ts instead`)
}

const root = resolve(process.argv[2] ?? ownRoot)
const violations = workspaceFolders(root).flatMap((folder) => {
  const name = basename(folder)
  const manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  const src = join(folder, 'src')
  const imports = (existsSync(src) ? sourcesIn(src) : []).flatMap((path) =>
    [...readFileSync(path, 'utf8').matchAll(IMPORT)].map(([, specifier]) => [
      relative(root, path),
      specifier,
    ]),
  )
  return [
    ...packageViolations(name, manifest, imports),
    ...layerViolations(name, root, src, imports, layers[name]),
    ...cycleViolations(imports),
    ...versionViolations(name, root, src),
  ]
})
for (const violation of violations) process.stderr.write(`${violation}\n`)
process.exitCode = violations.length > 0 ? 1 : 0
