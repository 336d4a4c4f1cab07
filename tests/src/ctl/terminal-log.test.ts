import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { makeTempDir, ourServer } from '@etcd-ts/testkit'
import { type Terminal, inTerminal, skipWithoutTerminal as skip } from './in-terminal.ts'

function start(t: TestContext, url: string, flags: readonly string[], env = {}): Terminal {
  const common = [
    `--data-dir=${makeTempDir(t, 'data')}`,
    '--listen-peer-urls=http://127.0.0.1:0',
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url.replace('0.0.0.0', '127.0.0.1')}`,
  ]
  return inTerminal(t, [...ourServer().command, ...common, ...flags], env)
}

void test(
  'a terminal gets text and an address that opens, and a file still gets JSON',
  { skip },
  async (t) => {
    const file = join(makeTempDir(t, 'log'), 'etcd.log')
    const terminal = start(t, 'http://0.0.0.0:0', [`--log-outputs=stderr,${file}`], { NO_COLOR: '1' })
    const [url] = /http:\/\/localhost:\S+/.exec(await terminal.screen.waitFor(/^ {2}Web console: /))!
    assert.match(await (await fetch(url)).text(), /<html/)
    await terminal.interrupt()
    const shown = terminal.screen.lines.join('\n')
    assert.match(shown, /^\d\d:\d\d:\d\d\.\d{3} INFO {2}ready to serve client requests\r$/m)
    assert.equal(shown.match(/ local-member-id=/g)?.length, 1)
    assert.ok(!shown.includes('\x1b'))
    for (const line of readFileSync(file, 'utf8').trimEnd().split('\n')) assert.match(line, /^\{"level":/)
  },
)

void test('with TLS on all addresses, the console is shown at the advertised host', { skip }, async (t) => {
  const terminal = start(t, 'https://0.0.0.0:0', ['--auto-tls'])
  const line = await terminal.screen.waitFor(/Web console: /)
  await terminal.interrupt()
  assert.ok(line.includes('\x1b[1mhttps://127.0.0.1:'), line)
})

void test('--log-format applies to a terminal too', { skip }, async (t) => {
  const terminal = start(t, 'http://127.0.0.1:0', ['--log-format=json'])
  await terminal.screen.waitFor(/serving the web console/)
  await terminal.interrupt()
  for (const line of terminal.screen.lines) assert.match(line, /^(\^C)?\{"level":/)
})
