import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FileDecoder, decodeText } from './text.ts'

const TEXT = 'name: é漢\r\nĊ😀\n\ufeff'

for (const { name, bytes } of [
  { name: 'UTF-8', bytes: Buffer.from(TEXT) },
  { name: 'UTF-8 with a mark', bytes: Buffer.from(`\ufeff${TEXT}`) },
  { name: 'UTF-16 with a mark, little end first', bytes: Buffer.from(`\ufeff${TEXT}`, 'utf16le') },
  {
    name: 'UTF-16 with a mark, big end first',
    bytes: Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16(),
  },
]) {
  void test(`text in ${name}`, () => {
    assert.equal(decodeText(bytes), TEXT)
    const decoder = new FileDecoder(bytes)
    const parts = Array.from(bytes, (byte, at) =>
      decoder.decode(Uint8Array.of(byte), { isLast: at === bytes.length - 1 }),
    )
    assert.equal(parts.join(''), TEXT)
  })
}

void test('short texts', () => {
  assert.equal(decodeText(Buffer.alloc(0)), '')
  assert.equal(decodeText(Buffer.from('a')), 'a')
})

void test('text in another encoding is refused, with its line', () => {
  for (const bytes of [Buffer.from('a\nb\nn\u00e9\n', 'latin1'), Buffer.from('a\nb\n\u00e9', 'latin1')])
    assert.throws(() => decodeText(bytes), {
      message: 'line 3: the text is not UTF-8; save the file as UTF-8',
      line: 3,
    })
})

void test('UTF-16 without a byte-order mark and UTF-32 are rejected, and the error names the NUL', () => {
  const utf16 = Buffer.from('name: a\n', 'utf16le')
  for (const bytes of [utf16, Buffer.from(utf16).swap16(), Buffer.from('fffe000061000000', 'hex')])
    assert.throws(() => decodeText(bytes), {
      message: 'line 1: the text contains a NUL character; save the file as UTF-8',
    })
})

void test('truncated UTF-16 is rejected', () => {
  assert.throws(() => decodeText(Buffer.from('\ufeffab', 'utf16le').subarray(0, -1)), { name: 'TextError' })
})
