import assert from 'node:assert/strict'
import { readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { format } from 'node:util'
import { ManualScope, ServerProcess, repositoryRoot } from '@etcd-ts/testkit'
import { transformSync } from 'esbuild'
import { Guide } from './guide-transcripts.ts'

// Each program on the pages about the client is a file, which prints what the comments behind `console.log` say.

const pathOf = (file: string): string => join(repositoryRoot, file)
const pages = ['docs/tutorial/client.md', 'docs/reference/client-errors.md']
const folder = 'examples/client'
const programs = readdirSync(pathOf(folder)).filter((name) => name.endsWith('.ts'))
const client = pathToFileURL(pathOf('dist/client/index.js')).href

void describe('the pages about the client', () => {
  const scope = new ManualScope()
  let server: ServerProcess
  before(async () => {
    server = await ServerProcess.start(scope)
  })
  after(() => scope.end())

  void test('they show every program as it is', () => {
    const excerpts = pages.flatMap((page) => {
      const guide = new Guide(pathOf(page))
      assert.equal(guide.text.match(/^```ts/gm)?.length, guide.excerpts.length)
      for (const { file, text, line } of guide.excerpts)
        assert.ok(readFileSync(pathOf(file), 'utf8').includes(text), `${page}:${line}: not in ${file}`)
      return guide.excerpts
    })
    assert.deepEqual(
      new Set(excerpts.map(({ file }) => file)),
      new Set(programs.map((name) => `${folder}/${name}`)),
    )
  })

  for (const name of programs) {
    void test(`${name} prints what it says`, async (t) => {
      const source = readFileSync(pathOf(`${folder}/${name}`), 'utf8')
      const program = transformSync(source, { loader: 'ts' })
        .code.replace('"etcd-ts"', JSON.stringify(client))
        .replace('"zod"', JSON.stringify(import.meta.resolve('zod')))
        .replace('localhost:2379', server.endpoint)
      const printed: string[] = []
      t.mock.method(console, 'log', (...words: unknown[]) => printed.push(format(...words)))
      await import(`data:text/javascript,${encodeURIComponent(program)}`)
      const expected = Array.from(source.matchAll(/console\.log\(.*\/\/ (.*)$/gm), ([, text]) => text)
      assert.equal(printed.join(', '), expected.join(', '))
    })
  }
})
