// The licence notices of the packages that the programs and the console bundle. Their licences require that copies carry them.
import { readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const HEADING =
  'etcd-ts bundles the following packages. Packages that npm installs beside it carry their own notices.'
const RULE = `\n\n${'-'.repeat(80)}\n\n`

/** The directories of the packages to which the bundled files `inputs` belong. All paths are relative to the root. */
export function bundledPackages(inputs) {
  const directories = inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(path) ?? [])
  return [...new Set(directories)].toSorted()
}

/**
 * Writes dist/THIRD-PARTY-NOTICES.txt, and `packages` to dist/bundled-packages.json for the bill of materials.
 *
 * @throws Error if a package has no licence file
 */
export function writeNotices(root, packages) {
  const notices = packages.map((directory) => noticeOf(join(root, directory))).toSorted()
  // The addons' packages omit most licences of the libraries that are compiled into them.
  const ofAddons = join(root, 'packaging', 'addon-notices.txt')
  const outputs = ['THIRD-PARTY-NOTICES.txt', 'bundled-packages.json'].map((name) => join(root, 'dist', name))
  writeFileSync(outputs[0], [HEADING, ...notices, readFileSync(ofAddons, 'utf8')].join(RULE))
  writeFileSync(outputs[1], `${JSON.stringify(packages)}\n`)
  return { inputs: [ofAddons], outputs }
}

function noticeOf(directory) {
  const { name, version, license } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'))
  const texts = readdirSync(directory)
    .filter((file) => /^(licen[cs]e|notice|copying)/i.test(file))
    .map((file) => readFileSync(join(directory, file), 'utf8').trim())
  if (texts.length === 0) throw new Error(`${name} is bundled, but has no licence file in ${directory}`)
  return [`${name} ${version}${license === undefined ? '' : ` (${license})`}`, ...texts].join('\n\n')
}
