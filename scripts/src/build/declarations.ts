import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from '../../setup.mjs'

/**
 * Writes the type declarations of the published entry points, and of what they import, to a directory that lasts until this
 * process exits.
 *
 * @returns that directory, which has the layout of `packages`
 */
export function emitDeclarations(): string {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-ts-types-'))
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }))
  // node_modules/.bin/tsc may be that of TypeScript 6, whose API the scripts use.
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  const args = [tsc, '--project', join(root, 'tsconfig.types.json'), '--outDir', directory]
  execFileSync(process.execPath, args, { stdio: ['ignore', 2, 2] })
  return directory
}

/** The declarations, below `directory`, of the source file `source`. */
export function declarationOf(directory: string, source: string): string {
  return source.replace(join(root, 'packages'), () => directory).replace(/\.ts$/, '.d.ts')
}
