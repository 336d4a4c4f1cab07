import assert from 'node:assert/strict'
import { test } from 'node:test'
import { allowsColor, readableLogLine } from './terminal.ts'

const head = { level: 'warn', ts: '2026-01-02T03:04:05.006+0530', caller: 'x', msg: 'slow' }

for (const { name, fields, text } of [
  { name: 'empty fields are omitted', fields: { a: '', b: [], c: 0 }, text: '  c=0\n' },
  { name: 'only spaces need quotes', fields: { a: 'b c', d: ['e', 'f'] }, text: '  a="b c"  d=e,f\n' },
  { name: 'a line break cannot forge a line', fields: { key: 'a\r\nb' }, text: '  key="a\\r\\nb"\n' },
  {
    name: 'control characters are escaped at any depth',
    fields: { key: '\x1b[2J', more: { user: '\x9b\u202e' } },
    text: '  key=\\u001b[2J  more={"user":"\\u009b\\u202e"}\n',
  },
  {
    name: 'a stack trace keeps its lines',
    fields: { stacktrace: 'a\nb\x07' },
    text: '\n    a\n    b\\u0007\n',
  },
]) {
  void test(name, () => {
    const line = readableLogLine(JSON.stringify({ ...head, ...fields }), false)
    assert.equal(line.replace(/^\d\d:\d\d:05\.006 WARN {2}slow/, ''), text)
  })
}

void test('NO_COLOR and a dumb terminal turn colours off', () => {
  const environments = [{}, { NO_COLOR: '' }, { NO_COLOR: '1' }, { TERM: 'dumb' }]
  assert.deepEqual(environments.map(allowsColor), [true, true, false, false])
})
