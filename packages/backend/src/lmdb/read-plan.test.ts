import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BLOCK_BYTES, ReadPlan, type Span, fitsIntoCache } from './read-plan.ts'

const KIB = 1024
const BLOCK = BLOCK_BYTES / KIB

/** Plans spans, which are given as `START-END` in KiB. */
function readsOf(spans: string, takesBlocks: boolean, planned = new Set<number>()): string {
  const plan = new ReadPlan(planned, takesBlocks)
  for (const span of spans.split(' ')) plan.add(span.split('-').map((at) => Number(at) * KIB) as Span)
  return plan.reads.map(([start, end]) => `${start / KIB}-${end / KIB}`).join(' ')
}

for (const { name, spans, reads, takesBlocks = false } of [
  { name: 'a span is read as it is', spans: '4-9', reads: '4-9' },
  { name: 'adjacent spans are one read', spans: '4-8 8-12', reads: '4-12' },
  { name: 'a read passes over a small gap', spans: '4-8 16-20', reads: '4-20' },
  { name: 'a read ends at a larger gap', spans: '4-8 24-28', reads: '4-8 24-28' },
  { name: 'a span before the last read is a read of its own', spans: '8-12 4-8', reads: '8-12 4-8' },
  { name: 'a span is read once', spans: '4-8 40-44 4-8', reads: '4-8 40-44' },
  { name: 'a long span is split', spans: '4-300', reads: '4-132 132-260 260-300' },
  { name: 'a read does not grow beyond a block', spans: '0-100 100-132', reads: '0-100 100-132' },
  {
    name: 'spans in one block read that block',
    spans: '200-204 132-136',
    reads: '128-256',
    takesBlocks: true,
  },
  {
    name: 'a span across a boundary reads both blocks',
    spans: '124-132',
    reads: '0-128 128-256',
    takesBlocks: true,
  },
  {
    name: 'a span that ends at a boundary reads one block',
    spans: `124-${BLOCK}`,
    reads: '0-128',
    takesBlocks: true,
  },
])
  void test(name, () => assert.equal(readsOf(spans, takesBlocks), reads))

void test('a plan leaves out what the earlier plans of its reader have covered', () => {
  const planned = new Set<number>()
  assert.equal(readsOf('4-8', true, planned), '0-128')
  assert.equal(readsOf('40-44 300-304', true, planned), '256-384')
})

void test('a file fits into the page cache unless it is larger than the memory', () => {
  assert.equal(fitsIntoCache(BLOCK_BYTES), true)
  assert.equal(fitsIntoCache(2 ** 50), false)
})
