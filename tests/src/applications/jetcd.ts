import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { ServerProcess, findProgram, makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

const run = promisify(execFile)
const skip = findProgram('mvn') === undefined && 'install Maven and a JDK, version 25 or later'

void test("jetcd's calls return what a Java program expects", { skip }, async (t) => {
  const options = { cwd: join(repositoryRoot, 'tests', 'jetcd') }
  const classPath = join(makeTempDir(t, 'jetcd'), 'class-path')
  await run('mvn', ['--quiet', 'dependency:build-classpath', `-Dmdep.outputFile=${classPath}`], options)
  const member = await ServerProcess.start(t)
  await run('java', ['-ea', '-cp', readFileSync(classPath, 'utf8'), 'Main.java', member.clientUrl], options)
})
