// The steps that write dist/ (docs/internals/decisions/0005-bundled-programs.md).
import { globSync } from 'node:fs'
import { bundledPackages, writeNotices } from '../../notices.mjs'
import { bundleAddons, bundleClient, bundleServer, bundleTools, cacheCode } from '../../programs.mjs'
import { bundleConsole } from './console.ts'
import { type Files, buildIfChanged } from './state.ts'

/** How much is built. Each target includes the earlier ones: `tools` are etcdctl and etcdutl, and `all` is what users get. */
export const TARGETS = ['nothing', 'server', 'tools', 'all'] as const

export type Target = (typeof TARGETS)[number]

/** An edit of one of these can change any bundle. */
const BUILD_FILES = [
  'packages/*/package.json',
  'node_modules/.package-lock.json',
  'tsconfig*.json',
  'packages/*/tsconfig.json',
  'scripts/{programs,notices}.mjs',
  'scripts/src/build/{console,steps}.ts',
]

/** Brings `target` up to date in the checkout `root`. */
export async function build(root: string, target: Target, { hasConsole = true } = {}): Promise<void> {
  const includes = (other: Target): boolean => TARGETS.indexOf(target) >= TARGETS.indexOf(other)
  let hasRun = false
  const runStep = (step: string, run: () => Promise<Files> | Files, ...settings: unknown[]): Promise<Files> =>
    buildIfChanged(root, { step, settings: [process.version, process.arch, settings] }, async () => {
      hasRun = true
      const { inputs, outputs } = await run()
      return { inputs: [...inputs, ...globSync(BUILD_FILES, { cwd: root })], outputs }
    })

  if (!includes('server')) return
  const server = runStep('server', () => bundleServer(root))
  const tools = includes('tools') ? [runStep('tools', () => bundleTools(root))] : []
  const bundles = await Promise.all([
    server,
    ...tools,
    runStep('addons', () => bundleAddons(root)),
    runStep('console', () => bundleConsole(root, { isWanted: hasConsole }), hasConsole),
    ...(includes('all') ? [runStep('client', () => bundleClient(root))] : []),
  ])
  // esbuild's child process would otherwise live as long as this one, which may continue as a member.
  if (hasRun) await (await import('esbuild')).stop()
  if (!includes('all')) return
  const programs = (await Promise.all([server, ...tools])).flatMap(({ outputs }) => outputs)
  await runStep('code-caches', async () => {
    await cacheCode(root)
    // The programs validate and rewrite their caches themselves.
    return { inputs: programs, outputs: [] }
  })
  const packages = bundledPackages(bundles.flatMap(({ inputs }) => inputs))
  await runStep('notices', () => writeNotices(root, packages), packages)
}
