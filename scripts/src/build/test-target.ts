import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Target } from './steps.ts'

/** A test reaches the bundles only through these names of the testkit. The first match counts. */
const SIGNS: readonly (readonly [Target, RegExp])[] = [
  ['all', /\b(?:repositoryRoot|ourPrograms)\b/],
  ['tools', /\bour(?:Ctl|Utl)Command\b/],
  ['server', /\b(?:ourServer|ServerProcess|ClusterProcess)\b/],
]
const RELATIVE_IMPORT = /(?<=\bfrom ')\.[^']+\.ts(?='$)/gm
/** It defines the names above. */
const DEFINITIONS = join('testkit', 'src', 'processes', 'programs.ts')

/** What must be built for the test files `paths`, judged by them and by the files of their workspace that they import. */
export function targetOf(paths: readonly string[]): Target {
  const files = new Set(paths)
  let text = ''
  // Also visits the files that it adds.
  for (const path of files) {
    if (path.endsWith(DEFINITIONS)) continue
    const source = readFileSync(path, 'utf8')
    text += source
    for (const specifier of source.match(RELATIVE_IMPORT) ?? []) files.add(join(dirname(path), specifier))
  }
  return SIGNS.find(([, sign]) => sign.test(text))?.[0] ?? 'nothing'
}
