import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { temporaryFile } from './temporary.ts'

for (const kind of ['temporaryFile', 'temporaryDirectory'])
  for (const signal of ['SIGKILL', 'SIGTERM', 'SIGHUP'] as const)
    void test(`a ${kind} lasts as long as its owner, which gets ${signal}`, async (t) => {
      const directory = mkdtempSync(join(tmpdir(), 'etcd-ts-temporary-'))
      t.after(() => rmSync(directory, { recursive: true }))
      writeFileSync(join(directory, 'foreign.part'), '')
      const target = join(directory, 'a.db')
      const source = `import { ${kind} } from ${JSON.stringify(import.meta.resolve('./temporary.ts'))}
        process.stdout.write(${kind}(process.argv[1]).path)
        process.stdin.resume()`
      const owner = spawn(process.execPath, ['--input-type=module', '-e', source, target])
      t.after(() => owner.kill('SIGKILL'))
      const path = String(await once(owner.stdout, 'data'))
      {
        using other = temporaryFile(target)
        assert.notEqual(other.path, path)
      }
      assert.ok(existsSync(path))

      owner.kill(signal)
      assert.deepEqual(await once(owner, 'exit'), [null, signal])
      assert.equal(existsSync(path), signal === 'SIGKILL')
      temporaryFile(join(directory, 'b'.repeat(255)))[Symbol.dispose]()
      assert.deepEqual(readdirSync(directory), ['foreign.part'])
    })
