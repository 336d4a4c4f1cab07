// Adds types to the modules that the build has made, and makes dist/client a package of its own, `@etcd-ts/client`.
// npm runs this before it packs `etcd-ts`, and when somebody installs from this repository's address.
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root, setup } from './setup.mjs'

/** Declarations below `packages` by the file below `dist` that gets them, beside its module. */
const modules = {
  'client/index.d.ts': 'client/dist/index.d.ts',
  'client/web.d.mts': 'client/dist/web/index.d.ts',
  'server.d.ts': 'server/dist/embedded/index.d.ts',
}

/**
 * Puts the types of each module into one file beside it. That of the server imports those of the client: TypeScript takes two
 * declarations of a class with private fields for two classes.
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
      // Programs for Node 20 do not name this library, whose `Symbol.asyncDispose` Node has.
      banner: '/// <reference lib="esnext.disposable" />',
    })
  }
}

/** The client alone is a package of its own, which needs no other. */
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
