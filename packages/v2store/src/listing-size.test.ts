import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runToCompletion } from '@etcd-ts/platform'
import { V2Store } from './v2-store.ts'

const NAMES = ['plain', '_hidden', 'é😀', '<"\\', '\udc80']
const LATER_NS = 2_000_000_000_000_000_000n

void test('a reading has its measured size, also after later changes', () => {
  const store = new V2Store({ nowNs: () => 0n })
  const directories = ['/1', ...NAMES.flatMap((a) => [`/1/${a}`, ...NAMES.map((b) => `/1/${a}/${b}`)])]
  for (const directory of directories) {
    for (const name of NAMES) {
      for (const [i, value] of ['', ...NAMES].entries()) store.set(`${directory}/${name}${i}`, { value })
      store.set(`${directory}/${name}-ttl`, { value: 'v', expirationNs: LATER_NS })
      store.set(`${directory}/${name}-empty`, { value: '', dir: true })
    }
    store.set(`${directory}/dark/_only`, { value: 'v', expirationNs: LATER_NS })
  }
  store.set('/1/long', { value: '\udc80\n'.repeat(40_000) })
  for (const path of [...directories, '/1/long', '/1/plain1', '/1/plain-empty', '/1/dark']) {
    for (const recursive of [false, true]) {
      const { text, rest, measure } = store.read(path, { recursive, sorted: false }, '/1')
      if (rest !== undefined)
        store.set(`${path === '/1/long' ? '/1' : path}/later`, { value: String(store.index) })
      let bytes = Buffer.byteLength(text)
      for (let next = rest?.next(); next?.done === false; next = rest?.next())
        bytes += Buffer.byteLength(next.value)
      assert.equal(runToCompletion(measure()), bytes, `${path} ${recursive}`)
    }
  }
})
