// The software bill of materials, in CycloneDX 1.5. `npm sbom` does not know which development dependencies are bundled.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Lists the npm packages that are bundled into `dist`, and those that npm installs beside it on any platform, at the versions of the
 * lock file. The checkout `root` must have been built.
 */
export function billOfMaterials(root) {
  const readJson = (path) => JSON.parse(readFileSync(join(root, path), 'utf8'))
  const { packages } = readJson('package-lock.json')
  const bundled = readJson('dist/bundled-packages.json')
  const installed = new Set(dependenciesOf(packages, ''))
  // Iterating over a Set also visits what is added meanwhile.
  for (const path of installed) for (const next of dependenciesOf(packages, path)) installed.add(next)

  const referenceOf = (path) => identityOf(path, packages[path]).purl
  const component = (path) => ({
    type: 'library',
    ...identityOf(path, packages[path]),
    scope: packages[path].optional && !bundled.includes(path) ? 'optional' : 'required',
    hashes: [{ alg: 'SHA-512', content: hexOf(packages[path].integrity) }],
    properties: [{ name: 'etcd-ts:bundled', value: String(bundled.includes(path)) }],
  })
  // One version of a package may be installed at several paths.
  /** @type {Map<string, string>} */
  const paths = new Map([...installed, ...bundled].map((path) => [referenceOf(path), path]))
  const dependency = (path, others) => ({
    ref: referenceOf(path),
    dependsOn: [...new Set(others.map(referenceOf))],
  })
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { type: 'application', ...identityOf('', packages['']) } },
    components: [...paths.keys()].toSorted().map((reference) => component(paths.get(reference))),
    dependencies: [
      dependency('', [...dependenciesOf(packages, ''), ...bundled]),
      ...[...installed].map((path) => dependency(path, dependenciesOf(packages, path))),
    ],
  }
}

/** @param path a key of the lock file's `packages` */
function identityOf(path, { name = path.split('node_modules/').at(-1), version, license }) {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`
  return { 'bom-ref': purl, name, version, purl, ...(license && { licenses: [{ expression: license }] }) }
}

const hexOf = (integrity) => Buffer.from(integrity.replace('sha512-', ''), 'base64').toString('hex')

/** The paths of a package's runtime dependencies, resolved as Node does. */
function dependenciesOf(packages, path) {
  const { dependencies, optionalDependencies } = packages[path]
  const resolve = (name, from) => {
    const candidate = join(from, 'node_modules', name)
    if (candidate in packages) return [candidate]
    if (from !== '.') return resolve(name, join(from, '..'))
    // The lock file leaves out an optional dependency that was never published.
    return []
  }
  return Object.keys({ ...dependencies, ...optionalDependencies }).flatMap((name) =>
    resolve(name, path || '.'),
  )
}
