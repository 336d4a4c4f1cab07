import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { ServerProcess, findGoProgram, repositoryRoot, skipWithout } from '@etcd-ts/testkit'
import { python } from './python.ts'

const run = promisify(execFile)
const read = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8')
const page = read('docs/tutorial/other-languages.md')
const programIn = (language: string): string => page.split(`\`\`\`${language}\n`)[1]!.split('```')[0]!

const goProgram = findGoProgram('3.7', 'first-program')
const skipGo = skipWithout(goProgram, 'tests/etcd-3.7/bin/first-program')
const skipPython = skipWithout(python, 'a Python with etcd3')

void test('the manual shows the Go program and the library versions that the tests use', () => {
  assert.equal(programIn('go'), read('tests/etcd-3.7/first-program/main.go').replace(/^\/\/.*\n/, ''))
  const [older, newer] = ['3.5', '3.7'].map(
    (release) => /client\/v3 v(\S+)/.exec(read(`tests/etcd-${release}/go.mod`))![1]!,
  )
  const jetcd = /jetcd-core<\/artifactId>\s*<version>(.*)</.exec(read('tests/jetcd/pom.xml'))![1]!
  for (const text of [`| ${older}, ${newer} |`, `@v${newer}\n`, `| ${jetcd} |`])
    assert.ok(page.includes(text), text)
})

void test("the manual's Go program writes and reads a key", { skip: skipGo }, async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const { stdout } = await run(goProgram!, [endpoint])
  assert.equal(stdout, 'hello from Go\n')
})

void test("the manual's Python program writes and reads a key", { skip: skipPython }, async (t) => {
  const { clientPort } = await ServerProcess.start(t)
  const address = 'host="localhost", port=2379'
  assert.ok(programIn('python').includes(address))
  const program = programIn('python').replace(address, `host="127.0.0.1", port=${clientPort}`)
  const { stdout } = await run(python!, ['-c', program])
  assert.equal(stdout, 'hello from Python\n')
})
