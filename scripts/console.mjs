// Puts the pages of the web console beside the modules that serve them (packages/server/src/http/console.ts), with each file in its
// compressed forms, too.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { brotliCompressSync, gzipSync } from 'node:zlib'

/** Of a program in one file, and of the package that it is made of. */
const PLACES = ['dist/console', 'packages/server/dist/http/console']

/**
 * Builds the console, and has members serve it.
 *
 * @param options `isWanted`: without it, members have no console
 * @returns the paths of the files that are bundled
 */
export async function publishConsole(root, { isWanted }) {
  const places = PLACES.map((place) => join(root, place))
  const folder = join(root, 'packages', 'console')
  if (!isWanted || !existsSync(join(folder, 'build.mjs'))) {
    for (const place of places) rmSync(place, { recursive: true, force: true })
    return []
  }
  const { buildConsole } = await import(pathToFileURL(join(folder, 'build.mjs')).href)
  const inputs = await buildConsole()
  const site = join(folder, 'dist', 'site')
  const names = readdirSync(site)
  for (const place of places) publish(site, names, place)
  return inputs
}

/** Compressing takes a while, and a file whose name has its hash never changes. */
function publish(site, names, place) {
  mkdirSync(place, { recursive: true })
  const kept = new Set(readdirSync(place))
  const written = names.flatMap((name) => {
    const forms = { [name]: (bytes) => bytes, [`${name}.br`]: brotliCompressSync, [`${name}.gz`]: gzipSync }
    for (const [form, encode] of Object.entries(forms))
      if (name === 'index.html' || !kept.has(form))
        writeFileSync(join(place, form), encode(readFileSync(join(site, name))))
    return Object.keys(forms)
  })
  for (const name of kept) if (!written.includes(name)) rmSync(join(place, name))
}
