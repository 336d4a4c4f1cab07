// Builds the web console in dist/console, from which members serve it (packages/server/src/api/http/console.ts): index.html, and
// assets with content hashes in their names, which browsers can cache forever. All URLs are relative, so it works under any path prefix.
import { existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { brotliCompressSync, gzipSync } from 'node:zlib'
import type { Files } from './state.ts'

const SOURCES = 'packages/console/src'
const INDEX = 'index.html'

/** Each file has these variants, by the suffix of their names. */
const ENCODINGS: Readonly<Record<string, (bytes: Uint8Array) => Uint8Array>> = {
  '': (bytes) => bytes,
  '.br': brotliCompressSync,
  '.gz': gzipSync,
}

/** @param options `isWanted`: if false, members have no console */
export async function bundleConsole(root: string, { isWanted }: { isWanted: boolean }): Promise<Files> {
  const outdir = join(root, 'dist', 'console')
  if (!isWanted) {
    rmSync(outdir, { recursive: true, force: true })
    return { inputs: [], outputs: [] }
  }
  const { build } = await import('esbuild')
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: {
      console: `./${SOURCES}/main.tsx`,
      style: `./${SOURCES}/style/main.css`,
      icon: `./${SOURCES}/icon.svg`,
    },
    outdir,
    entryNames: '[name]-[hash]',
    chunkNames: '[name]-[hash]',
    loader: { '.svg': 'copy' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'browser',
    target: ['chrome123', 'firefox121', 'safari17.5'],
    jsx: 'automatic',
    jsxImportSource: 'preact',
    minify: true,
    legalComments: 'none',
    logLevel: 'error',
    metafile: true,
    write: false,
  })
  const names = outputFiles.map(({ path }) => basename(path))
  const page = readFileSync(join(root, SOURCES, INDEX), 'utf8').replace(
    /(console|style|icon)(\.(?:js|css|svg))(?=")/g,
    (_, entry: string, type: string) =>
      names.find((name) => name.startsWith(`${entry}-`) && name.endsWith(type))!,
  )
  mkdirSync(outdir, { recursive: true })
  // The page comes last, so that it never refers to assets that do not exist yet.
  const files = [...outputFiles, { path: join(outdir, INDEX), contents: Buffer.from(page) }]
  const outputs = files.flatMap(({ path, contents }) => writeVariants(path, contents))
  for (const name of readdirSync(outdir))
    if (!outputs.includes(join(outdir, name))) rmSync(join(outdir, name))
  return { inputs: [...Object.keys(metafile.inputs), join(SOURCES, INDEX)], outputs }
}

/** Compression is slow, so an existing file with a content hash in its name is kept. @returns the paths of the variants */
function writeVariants(path: string, contents: Uint8Array): string[] {
  return Object.entries(ENCODINGS).map(([suffix, encode]) => {
    const variant = path + suffix
    if (basename(path) !== INDEX && existsSync(variant)) return variant
    // An interrupted build must not leave a partial file for the next one to keep.
    writeFileSync(`${variant}.${process.pid}`, encode(contents))
    renameSync(`${variant}.${process.pid}`, variant)
    return variant
  })
}
