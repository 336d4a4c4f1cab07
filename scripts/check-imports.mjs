// The arrows of ARCHITECTURE.md, enforced: a package imports only the siblings that its package.json names and that lie below
// it, and a folder of a package imports only from the folders below it. `tsc -b` alone lets both through.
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

/** The folders of a package, top floor first. Where none are named, the folders must only be free of loops. */
const floors = {
  server: [
    'embedded',
    'proxy',
    'frontend',
    'member',
    'bootstrap',
    'snapshots',
    'relay',
    'listen',
    'peer',
    'v2',
    'http',
    'concurrency',
    'rpc',
    'apply',
    'audit',
    'auth',
    'quota',
    'compactor',
    'corruption',
    'lease',
    'membership',
    'raft',
    'metrics',
    'log',
    'config',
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
/** Tests and their helpers put parts together from any floor. */
const isForTests = (path) => /\.(?:test|bench)\.ts$/.test(path) || path.split(sep).includes('testing')

/** Faults between packages. `imports`: [file, specifier], ... */
function packageFaults(name, manifest, imports) {
  const declared = { ...manifest.dependencies, ...manifest.devDependencies }
  const faults = Object.keys(manifest.dependencies ?? {}).flatMap((dependency) => {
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
      faults.push(`${file} imports ${dependency}, which ${name}/package.json does not name`)
  }
  return faults
}

/** Faults between the folders of the package whose sources are in `src`. Files beside the folders may import each other. */
function folderFaults(name, root, src, imports) {
  const folderOf = (path) => relative(src, path).split(sep)[0]
  const arrows = imports
    .filter(([file, specifier]) => specifier.startsWith('.') && !isForTests(file))
    .map(([file, specifier]) => [file, resolve(root, dirname(file), specifier)])
    .map(([file, target]) => ({ file, target, from: folderOf(join(root, file)), to: folderOf(target) }))
    .filter(({ from, to }) => from !== to)
  const order = floors[name]
  if (order !== undefined) {
    const unknown = readdirSync(src, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && !order.includes(entry.name))
      .map((entry) => `${name}/src/${entry.name} has no floor in scripts/check-imports.mjs`)
    // Files beside the folders start the program: they are above all of them.
    const upward = arrows.filter(({ from, to }) => order.indexOf(to) < order.indexOf(from))
    return [
      ...unknown,
      ...upward.map(({ file, target }) => `${file} imports ${relative(src, target)}, which lies above it`),
    ]
  }
  const reaches = (from, to, seen = new Set()) =>
    from === to ||
    arrows.some(
      (arrow) => arrow.from === from && !seen.has(arrow.to) && reaches(arrow.to, to, seen.add(from)),
    )
  const isFolder = (place) => !/\.tsx?$/.test(place)
  return arrows
    .filter(({ from, to }) => (isFolder(from) || isFolder(to)) && reaches(to, from))
    .map(({ file, target }) => `${file} imports ${relative(src, target)}, which imports from there in turn`)
}

/** One fault for each import that closes a cycle of files. Type-only imports count: they tie files together for a reader, too. */
function cycleFaults(imports) {
  const targets = new Map()
  for (const [file, specifier] of imports) {
    if (!specifier.startsWith('.')) continue
    targets.set(file, (targets.get(file) ?? new Set()).add(join(dirname(file), specifier)))
  }
  const faults = []
  const visited = new Set()
  const visit = (file, path) => {
    if (path.includes(file)) {
      faults.push(`import cycle: ${[...path.slice(path.indexOf(file)), file].join(' -> ')}`)
    } else if (!visited.has(file)) {
      visited.add(file)
      for (const target of targets.get(file) ?? []) visit(target, [...path, file])
    }
  }
  for (const file of targets.keys()) visit(file, [])
  return faults
}

const root = resolve(process.argv[2] ?? ownRoot)
const faults = workspaceFolders(root).flatMap((folder) => {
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
    ...packageFaults(name, manifest, imports),
    ...folderFaults(name, root, src, imports),
    ...(process.env.CYCLES ? cycleFaults(imports) : []),
  ]
})
for (const fault of faults) process.stderr.write(`${fault}\n`)
process.exit(faults.length > 0 ? 1 : 0)
