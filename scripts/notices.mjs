// The licence notices of the packages that the programs and the console bundle. Their licences require that copies carry them.
import { readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

const HEADING =
  'etcd-ts bundles the following packages. Packages that npm installs beside it carry their own notices.'
const RULE = `\n\n${'-'.repeat(80)}\n\n`

/** The directories of the packages to which the bundled files `inputs` belong. */
export function bundledPackages(inputs) {
  const directories = inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(path) ?? [])
  return [...new Set(directories)].toSorted((a, b) => (a < b ? -1 : 1))
}

/** The text of a THIRD-PARTY-NOTICES.txt. @throws Error if a package has no licence file */
export function noticesOf(root, packages, ...others) {
  const notices = packages.map((directory) => noticeOf(resolve(root, directory))).toSorted()
  return [HEADING, ...notices, ...others].join(RULE)
}

/** Writes dist/THIRD-PARTY-NOTICES.txt, and `packages` to dist/bundled-packages.json for the bill of materials. */
export function writeNotices(root, packages) {
  // The addons' packages omit most licences of the libraries that are compiled into them.
  const ofAddons = join(root, 'packaging', 'addon-notices.txt')
  const outputs = ['THIRD-PARTY-NOTICES.txt', 'bundled-packages.json'].map((name) => join(root, 'dist', name))
  writeFileSync(outputs[0], noticesOf(root, packages, readFileSync(ofAddons, 'utf8')))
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
