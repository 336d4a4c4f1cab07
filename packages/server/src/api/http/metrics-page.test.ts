import assert from 'node:assert/strict'
import { test } from 'node:test'
import { prefersGzip } from './metrics-page.ts'

for (const [header, isPreferred] of [
  ['', false],
  ['gzip', true],
  ['GZip', true],
  ['deflate, gzip, br, zstd', true],
  ['br', false],
  ['identity', false],
  ['gzip;q=0', false],
  ['gzip ; q=0.000, deflate', false],
  ['gzip;q=0.001', true],
  ['gzip;q=0.5, identity', false],
  ['gzip;q=0.9, identity;q=0.8', true],
  ['*', false],
  ['*, identity;q=0', true],
  ['*, gzip;q=0', false],
  ['gzip;q=high', false],
  ['gzip;q=1.2.3', false],
  [',;,', false],
] as const) {
  void test(`Accept-Encoding: ${header} gets ${isPreferred ? 'gzip' : 'plain text'}`, () => {
    assert.equal(prefersGzip(header), isPreferred)
  })
}
