// The HTTP/2 conformance suite h2spec, which Go builds from tests/h2spec, against a member's client port.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ServerProcess, findProgram, makeTempDir, repositoryRoot, skipWithout, tier } from '@etcd-ts/testkit'

/**
 * These cases leave a GET open, and then violate the protocol on its stream. The member has responded by then, and has reset the
 * stream with NO_ERROR (RFC 9113, 8.1), so it must ignore the frames that follow (5.1). They pass if all frames arrive in one read.
 */
const AFTER_THE_RESPONSE = [
  'http2/5.1 closed: Sends a DATA frame after sending RST_STREAM frame',
  'http2/5.1 closed: Sends a HEADERS frame after sending RST_STREAM frame',
  'http2/6.9 Sends a WINDOW_UPDATE frame with a flow control window increment of 0 on a stream',
  'http2/6.9.1 Sends multiple WINDOW_UPDATE frames increasing the flow control window to above 2^31-1 on a stream',
]
/** The port also serves HTTP/1.1, so a connection without the preface gets status 400, as in etcd. */
const NOT_HTTP2 = 'http2/3.5 Sends invalid connection preface'

const skip = skipWithout(findProgram('go'), 'Go')

void test('h2spec fails only the cases that have an explanation', { skip, ...tier('long') }, async (t) => {
  const { clientPort } = await ServerProcess.start(t)
  const report = join(makeTempDir(t), 'report.xml')
  // This path reads the whole body of a POST, so that the cases about bodies do not race with its response.
  const flags = [
    `--port=${clientPort}`,
    '--path=/v3/kv/range',
    '--strict',
    '--timeout=5',
    `--junit-report=${report}`,
  ]
  const cwd = join(repositoryRoot, 'tests', 'h2spec')
  const { promise: exited, resolve } = Promise.withResolvers<string>()
  // It exits with 1 if any case fails.
  execFile('go', ['tool', 'h2spec', ...flags], { cwd }, (_, stdout, stderr) => resolve(stdout + stderr))
  const output = await exited
  // The skipped case needs a limit on concurrent streams, and the default is none.
  assert.match(output, /^146 tests, \d+ passed, 1 skipped/m)
  const failures = readFileSync(report, 'utf8').matchAll(
    /<testcase package="([^"]+)" classname="([^"]+)"[^>]*>\s*<(?:error|failure)/g,
  )
  const failed = Array.from(failures, ([, section, name]) => `${section} ${name}`)
  assert.deepEqual(
    failed.filter((name) => !AFTER_THE_RESPONSE.includes(name)),
    [NOT_HTTP2],
    output,
  )
})
