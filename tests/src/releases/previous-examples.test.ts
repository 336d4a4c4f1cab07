// @tier long
// The examples of the previous release, whose `bin/etcd` ETCD_TS_PREVIOUS names, compile and run against this build.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { promisify } from 'node:util'
import { ManualScope, ServerProcess, makeTempDir, repositoryRoot, skipWithout } from '@etcd-ts/testkit'

const previous = process.env['ETCD_TS_PREVIOUS']
const runners = join(repositoryRoot, 'tests', 'runners', 'node_modules')

void describe(
  'the examples of the previous release',
  { skip: !previous && 'npm run test:previous runs it' },
  () => {
    const scope = new ManualScope()
    after(() => scope.end())
    const project = makeTempDir(scope)
    cpSync(join(previous!, '..', '..', 'examples'), project, { recursive: true })
    mkdirSync(join(project, 'node_modules'))
    const install = (name: string, path: string) => symlinkSync(path, join(project, 'node_modules', name))
    install('etcd-ts', repositoryRoot)
    for (const name of ['@types', 'zod']) install(name, join(repositoryRoot, 'node_modules', name))
    writeFileSync(join(project, 'client', 'package.json'), '{ "type": "module" }')

    let server: ServerProcess
    before(async () => {
      server = await ServerProcess.start(scope)
    })

    function examples(pattern: string): string[] {
      const files = globSync(pattern, { cwd: project, exclude: ['v2/keys.mjs'] })
      assert.notEqual(files.length, 0, `no example matches ${pattern}`)
      return files.toSorted()
    }

    /** Resolves to the output of a program that exits with 0. */
    async function run(program: string, ...args: string[]): Promise<string> {
      // Node's test runner does nothing below another.
      const env = { ...process.env, ENDPOINT: server.endpoint, NODE_TEST_CONTEXT: undefined }
      const { stdout } = await promisify(execFile)(program, args, { cwd: project, env }).catch(
        (error: Error & { stdout: string }) => assert.fail(error.message + error.stdout),
      )
      return stdout
    }

    void test('those in TypeScript compile', async () => {
      const config = {
        extends: join(repositoryRoot, 'tsconfig.base.json'),
        compilerOptions: { paths: { 'etcd-ts': [join(repositoryRoot, 'packages/client/src/index.ts')] } },
        files: examples('client/*.ts'),
      }
      writeFileSync(join(project, 'tsconfig.json'), JSON.stringify(config))
      assert.equal(await run(process.execPath, join(repositoryRoot, 'node_modules/typescript/bin/tsc')), '')
    })

    for (const file of examples('client/*.ts'))
      void test(`${file} prints what its comments say`, async () => {
        const source = readFileSync(join(project, file), 'utf8')
        writeFileSync(join(project, file), source.replace('localhost:2379', server.endpoint))
        const expected = Array.from(source.matchAll(/console\.log\(.*\/\/ (.*)$/gm), ([, text]) => text)
        assert.equal(
          (await run(process.execPath, file)).trimEnd().replaceAll('\n', ', '),
          expected.join(', '),
        )
      })

    for (const file of [...examples('{.,v2}/*.mjs'), ...examples('*.sh')])
      void test(`${file} succeeds`, async () => {
        assert.notEqual(await run(file.endsWith('.sh') ? 'sh' : process.execPath, file), '')
      })

    const skip = skipWithout(existsSync(runners), 'Jest and Vitest (.ci/run installs them)') ?? false
    if (!skip) for (const name of ['jest', 'vitest']) install(name, join(runners, name))
    for (const { args, ...options } of [
      { args: ['--test', 'testing/node.test.mjs'] },
      { args: ['node_modules/vitest/vitest.mjs', 'run', 'testing/vitest.test.mjs'], skip },
      // Jest would transform a linked package, unlike an installed one.
      { args: ['node_modules/jest/bin/jest.js', '--config={"transform":{}}', 'testing/jest.test.js'], skip },
    ])
      void test(`${args.at(-1)} passes`, options, () => assert.doesNotReject(run(process.execPath, ...args)))
  },
)
