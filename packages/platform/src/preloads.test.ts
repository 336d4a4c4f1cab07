import assert from 'node:assert/strict'
import test from 'node:test'
import { environmentWithoutPreloads } from './preloads.ts'

for (const [given, kept] of [
  ['', ''],
  ['--require a.js --use-openssl-ca -r b.js', '--use-openssl-ca'],
  ['--import=a.js --tls-cipher-list="A B"  --require=b.js', '--tls-cipher-list="A B"'],
  ['--require "/my \\" app/a.js" "--import=/my app/b.js" --title x', '--title x'],
  ['--loader a.js --experimental-loader b.js --experimental_loader=c.js', ''],
  ['--report-on-signal --require', '--report-on-signal'],
])
  void test(`of the options '${given}', a helper process gets '${kept}'`, () => {
    const env = environmentWithoutPreloads({ NODE_OPTIONS: given, HOME: '/' })
    assert.deepEqual(env, { NODE_OPTIONS: kept, HOME: '/' })
  })
