// The programs exit without waiting for V8's threads, and still do what Node does at exit (bin/exit.js).
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, suite, test } from 'node:test'
import { makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

const { bin } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8')) as {
  bin: Record<string, string>
}
const programs = new Set(Object.values(bin))

/** Runs Node in a new directory, with a compiler thread that is busy for an hour. */
function runWithStuckCompiler(t: TestContext, program: string, ...args: string[]) {
  const cwd = makeTempDir(t)
  const source = `
    const hot = (n) => n + 1;
    %PrepareFunctionForOptimization(hot); hot(1);
    %OptimizeFunctionOnNextCall(hot, 'concurrent'); hot(1)
    // The code cache is valid only for these flags, and must not replace that of the other tests.
    require('node:fs').renameSync = require('node:fs').unlinkSync`
  writeFileSync(join(cwd, 'stuck.cjs'), source)
  const flags = ['--allow-natives-syntax', '--concurrent-recompilation-delay=3600000', '-r', './stuck.cjs']
  return spawnSync(process.execPath, [...flags, join(repositoryRoot, program), ...args], {
    cwd,
    encoding: 'utf8',
    timeout: 60_000,
    killSignal: 'SIGKILL',
  })
}

const withExit = (source: string): string =>
  `require(${JSON.stringify(join(repositoryRoot, 'bin', 'exit.js'))}).exitWithoutWaiting(); ${source}`

void suite('exit', { skip: process.platform !== 'linux' && 'Linux only' }, () => {
  for (const program of programs) {
    void test(`${program} exits with its output and code while a compiler thread is stuck`, (t) => {
      const help = runWithStuckCompiler(t, program, '--help')
      assert.equal(help.status, 0)
      assert.match(help.stdout + help.stderr, /usage:/i)
      const failed = runWithStuckCompiler(t, program, '--no-such-flag')
      assert.equal(failed.status, program === 'bin/etcd' ? 2 : 1)
      assert.match(failed.stderr, /no-such-flag/)
    })
  }

  void test('a member that fails to start exits while a compiler thread is stuck', (t) => {
    const urls = ['--listen-client-urls', '--advertise-client-urls'].map((flag) => `${flag}=unix://client:0`)
    const flags = ['--data-dir=stuck.cjs', '--listen-peer-urls=unix://peer:0', ...urls]
    const { status, stderr } = runWithStuckCompiler(t, 'bin/etcd', ...flags)
    assert.equal(status, 1)
    assert.match(stderr, /"level":"fatal"/)
  })

  for (const program of programs) {
    void test(`${program} waits for a slow reader of its output`, () => {
      const outputOf = (script: string): string =>
        execFileSync('sh', ['-c', script, process.execPath, join(repositoryRoot, program)], {
          encoding: 'utf8',
        })
      const help = '"$0" "$1" --help 2>&1'
      // The zeros fill the pipe, so the program has to buffer its text.
      const late = outputOf(`{ head -c 65536 /dev/zero; ${help}; } | { sleep 1; tr -d '\\0'; }`)
      // The order of the two streams may differ.
      assert.equal(late.length, outputOf(help).length)
    })
  }

  void test("an application that embeds a member keeps Node's exit", () => {
    const source = `
      const { reallyExit } = process
      require(${JSON.stringify(join(repositoryRoot, 'bin', 'embedded.js'))}).startMember().then(async (member) => {
        await member.close()
        console.log(process.reallyExit === reallyExit)
      })`
    assert.equal(execFileSync(process.execPath, ['-e', source], { encoding: 'utf8' }), 'true\n')
  })

  void test('listeners run, and a CPU profile is written', (t) => {
    const cwd = makeTempDir(t)
    const source = withExit("process.on('exit', console.log); process.exit(7)")
    const { status, stdout } = spawnSync(process.execPath, ['--cpu-prof', '-p', source], { cwd })
    assert.deepEqual([status, parseInt(String(stdout))], [7, 7])
    assert.match(readdirSync(cwd).join(), /\.cpuprofile$/)
  })

  void test('a pipe is blocking again for the next command', () => {
    const script = 'flags() { grep flags /proc/self/fdinfo/0; }; : | { flags; "$0" -e "$1"; flags; }'
    const source = withExit('process.stdin.resume(); process.exit()')
    const { stdout } = spawnSync('sh', ['-c', script, process.execPath, source], { encoding: 'utf8' })
    assert.match(stdout, /^(flags:.*\n)\1$/)
  })

  void test('the exit code is kept where addons cannot be loaded', () => {
    assert.equal(spawnSync(process.execPath, ['--no-addons', '-e', withExit('process.exit(7)')]).status, 7)
  })
})
