// Checks the client's type declarations, which are what editors show.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { emitDeclarations } from './declarations.ts'

void test('every public name and method of the client says what it is for', () => {
  const folder = join(emitDeclarations(), 'client', 'src')
  const index = readFileSync(join(folder, 'index.d.ts'), 'utf8')
  const silent: string[] = []
  for (const [, list, file] of index.matchAll(/^export (?:type )?\{ (.*?) \} from '(.*)\.ts';$/gm)) {
    const names = new Set(list!.split(/\W+/))
    const lines = readFileSync(join(folder, `${file}.d.ts`), 'utf8').split('\n')
    let owner: string | undefined
    for (const [i, line] of lines.entries()) {
      const [, name] = /^export (?:declare )?(?:class|interface|function|const|type) (\w+)/.exec(line) ?? []
      const [, method] = /^    (?:static )?(?!constructor)([\w.[\]]+)(?:<.*>)?\(/.exec(line) ?? []
      if (name !== undefined) owner = names.has(name) ? name : undefined
      if (owner === undefined || lines[i - 1]?.endsWith('*/') === true) continue
      if (name !== undefined) silent.push(name)
      else if (method !== undefined) silent.push(`${owner}.${method}`)
    }
  }
  assert.deepEqual(silent, [])
})
