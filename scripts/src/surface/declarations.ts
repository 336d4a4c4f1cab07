import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { repositoryRoot } from '@etcd-ts/testkit'
import { type Plugin, rollup } from 'rollup'
import { dts } from 'rollup-plugin-dts'
import ts from 'typescript'
import * as entryPoints from './entry-points.ts'

const workspaces: Plugin = {
  name: 'workspaces',
  resolveId: (name) =>
    name.startsWith('@etcd-ts/')
      ? fileURLToPath(import.meta.resolve(name)).replace(/js$/, 'd.ts')
      : undefined,
}

const exportedValues = new Set(Object.values(entryPoints).flatMap((entry) => Object.keys(entry)))

/** Leaves out the members that are marked as internal, and the constructors of classes that are exported only as types. */
const withoutInternals: Plugin = {
  name: 'without-internals',
  transform(code, path) {
    const source = ts.createSourceFile(path, code, ts.ScriptTarget.Latest)
    const internals = source.statements
      .filter((node) => ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node))
      .flatMap(({ name, members }) =>
        [...members].filter(
          (member) =>
            code.slice(member.pos, member.getStart(source)).includes('@internal') ||
            (ts.isConstructorDeclaration(member) && !exportedValues.has(name!.text)),
        ),
      )
    return internals.reduceRight((rest, { pos, end }) => rest.slice(0, pos) + rest.slice(end), code)
  },
}

/** The declarations of all entry points in one file, without comments. */
export async function bundleDeclarations(): Promise<string> {
  const bundle = await rollup({
    input: join(repositoryRoot, 'scripts/dist/surface/entry-points.d.ts'),
    plugins: [workspaces, withoutInternals, dts()],
    external: [/^node:/, 'diagnostics_channel', '@opentelemetry/api'],
    onwarn: (warning, warn) => void (warning.code !== 'UNUSED_EXTERNAL_IMPORT' && warn(warning)),
    treeshake: { moduleSideEffects: false },
  })
  const { output } = await bundle.generate({})
  return compact(output[0].code)
}

/** Rollup declares an alias for each export of a namespace, which would make up a third of the file. */
function compact(code: string): string {
  const source = ts.createSourceFile('bundle.d.ts', code, ts.ScriptTarget.Latest)
  return ts
    .createPrinter({ removeComments: true })
    .printFile(source)
    .replace(/^(?:type|declare const|import) \w+_d(?:\$\d+)?_.*\n/gm, '')
    .replace(/\b\w+_d(?:\$\d+)?_(\w+) as \1\b/g, '$1')
    .replace(/^(?: {4})+/gm, (indent) => indent.slice(indent.length / 2))
}
