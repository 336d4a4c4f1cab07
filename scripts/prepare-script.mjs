// `node scripts/prepare-script.mjs hide|restore`: keeps the `prepare` script out of the tarball, by renaming it while npm packs.
//
// Only `prepare` builds the package when it is installed from a checkout or a Git URL. A tarball is already built, and npm does not
// run the script there, but it warns about it.
import { readFileSync, renameSync, writeFileSync } from 'node:fs'

const names = ['"prepare":', '"prepare:checkout":']
const [from, to] = process.argv[2] === 'hide' ? names : names.toReversed()
// Replaced atomically, because every running program of the checkout may read it.
const temporary = `package.json.${process.pid}`
writeFileSync(temporary, readFileSync('package.json', 'utf8').replace(from, to))
renameSync(temporary, 'package.json')
