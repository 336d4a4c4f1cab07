// Adds type declarations to the bundles, and turns dist/client into the standalone package `@etcd-ts/client`. npm
// runs this before it packs `etcd-ts`, and when the package is installed from its Git URL.
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root, setup } from './setup.mjs'

/** Maps each declaration file in `dist` to its entry point, relative to `packages`. */
const modules = {
  'client/index.d.ts': 'client/dist/index.d.ts',
  'client/web.d.mts': 'client/dist/web.d.ts',
  'server.d.ts': 'server/dist/embedded/index.d.ts',
}

/**
 * Bundles each module's types into one file. The server's file imports the client's, because TypeScript treats two
 * declarations of a class with private fields as different types.
 */
async function bundleTypes() {
  const { rollup } = await import('rollup')
  const { dts } = await import('rollup-plugin-dts')
  const siblings = {
    name: 'siblings',
    resolveId(specifier) {
      const [, name, path] = /^@etcd-ts\/([^/]+)(.*)$/.exec(specifier) ?? []
      if (name === undefined) return undefined
      const folder = join(root, 'packages', name)
      const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
      return join(folder, exports[`.${path}`].types)
    },
  }
  for (const [file, path] of Object.entries(modules)) {
    const types = await rollup({
      input: join(root, 'packages', path),
      plugins: [siblings, dts()],
      // Otherwise the client's types would keep an `import 'node:tls'`, and need Node's types.
      treeshake: { moduleSideEffects: false },
      external: [/^node:/, 'diagnostics_channel', '@etcd-ts/client'],
    })
    await types.write({
      file: join(root, 'dist', file),
      format: 'es',
      paths: { '@etcd-ts/client': './client/index.js' },
      // Node 20 has `Symbol.asyncDispose`, but projects that target it do not list this library.
      banner: '/// <reference lib="esnext.disposable" />',
    })
  }
}

/** Writes the manifest of the standalone client package, which has no dependencies. */
function describeClient() {
  const { version, license, engines, keywords } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const manifest = {
    name: '@etcd-ts/client',
    version,
    description: 'The client of etcd-ts, for any etcd cluster',
    keywords,
    license,
    main: './index.js',
    types: './index.d.ts',
    typesVersions: { '*': { web: ['./web.d.mts'] } },
    exports: {
      '.': { types: './index.d.ts', default: './index.js' },
      './web': { types: './web.d.mts', default: './web.mjs' },
      './index.js': './index.js',
      './package.json': './package.json',
    },
    engines,
    publishConfig: { access: 'public' },
  }
  const folder = join(root, 'dist', 'client')
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`)
  copyFileSync(join(root, 'LICENSE'), join(folder, 'LICENSE'))
  copyFileSync(join(root, 'packages', 'client', 'README.md'), join(folder, 'README.md'))
}

await setup()
await bundleTypes()
describeClient()
