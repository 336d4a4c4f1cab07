import assert from 'node:assert/strict'
import { test } from 'node:test'
import { textOf } from '@etcd-ts/api'
import { segmentsOf } from './hidden-characters.ts'

for (const { name, text, shown } of [
  { name: 'plain text stays', text: '/config/color', shown: '/config/color' },
  { name: 'markup stays text', text: '<b>&amp;</b>', shown: '<b>&amp;</b>' },
  { name: 'other alphabets stay', text: '/配置/ключ/🦊', shown: '/配置/ключ/🦊' },
  { name: 'control characters show', text: 'a\0b\nc\u0007', shown: 'a[\\0]b[\\n]c[\\u{7}]' },
  { name: 'a turn of direction shows', text: 'a\u202egnp', shown: 'a[\\u{202e}]gnp' },
  { name: 'an invisible space shows', text: 'a\u200bb', shown: 'a[\\u{200b}]b' },
  { name: 'pictures that are joined stay one', text: '👩🏽\u200d🚀', shown: '👩🏽\u200d🚀' },
  { name: 'what joins nothing shows', text: '👩\u200d', shown: '👩[\\u{200d}]' },
  { name: 'bytes that are no text show', text: textOf(Uint8Array.of(0x61, 0xff)), shown: 'a[\\xff]' },
  { name: 'nothing stays nothing', text: '', shown: '' },
]) {
  test(name, () => {
    const pieces = segmentsOf(text).map(({ text, isHidden }) => (isHidden ? `[${text}]` : text))
    assert.equal(pieces.join(''), shown)
  })
}
