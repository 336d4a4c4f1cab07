/** The record of the public surface, which may only grow. See CONTRIBUTING.md. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Scope, repositoryRoot } from '@etcd-ts/testkit'
import { bundleDeclarations } from './declarations.ts'
import { declaredNames } from './declared-names.ts'
import { jsonFields } from './json-fields.ts'
import { logMessages, removedMessages } from './log-messages.ts'
import { formatNames, removedNames } from './names.ts'
import { typeBreaks } from './type-breaks.ts'

export interface Surface {
  readonly declarations: string
  readonly names: string
  readonly logMessages: string
}

export const recordDirectory = join(repositoryRoot, 'tests', 'surface')

export async function surfaceOfBuild(scope: Scope): Promise<Surface> {
  return {
    declarations: await bundleDeclarations(),
    names: formatNames([...(await declaredNames()), ...(await jsonFields(scope))]),
    logMessages: logMessages(),
  }
}

export function readRecord(directory: string): Surface {
  return {
    declarations: readFileSync(join(directory, 'declarations.d.ts'), 'utf8'),
    names: readFileSync(join(directory, 'names.txt'), 'utf8'),
    logMessages: readFileSync(join(directory, 'log-messages.txt'), 'utf8'),
  }
}

export function breaksBetween(before: Surface, after: Surface): string[] {
  return [
    ...typeBreaks(before.declarations, after.declarations),
    ...removedNames(before.names, after.names),
    ...removedMessages(before.logMessages, after.logMessages),
  ]
}

/** @returns what `surface` removes or narrows. If there is anything, the record stays as it is. */
export function updateRecord(directory: string, surface: Surface): string[] {
  const breaks = breaksBetween(readRecord(directory), surface)
  if (breaks.length === 0) {
    writeFileSync(join(directory, 'declarations.d.ts'), surface.declarations)
    writeFileSync(join(directory, 'names.txt'), surface.names)
    writeFileSync(join(directory, 'log-messages.txt'), surface.logMessages)
  }
  return breaks
}
