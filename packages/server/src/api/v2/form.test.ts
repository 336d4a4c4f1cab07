import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runToCompletion } from '@etcd-ts/platform'
import { FormError, isForm, parseForm } from './form.ts'

for (const { name, query = '', body, form } of [
  { name: 'nothing', form: {} },
  { name: 'the first of several counts', query: 'a=1&a=2&b', form: { a: '1', b: '' } },
  { name: 'the body comes first', query: 'a=query&c=3', body: 'a=body', form: { a: 'body', c: '3' } },
  { name: 'escapes and blanks', body: 'a+b=%2B+%26%3D', form: { 'a b': '+ &=' } },
  { name: 'a value may hold an equals sign', query: 'a=b=c&=d&&', form: { a: 'b=c', '': 'd' } },
  { name: 'bytes are UTF-8', body: 'a=\xc3\xa4%e4%bd%a0', form: { a: 'ä你' } },
  { name: 'bytes that are no UTF-8', body: 'a=%ff%c3%28', form: { a: '\udcff\udcc3(' } },
] as readonly { name: string; query?: string; body?: string; form: Record<string, string> }[]) {
  void test(`form: ${name}`, () =>
    assert.deepEqual(Object.fromEntries(runToCompletion(parseForm(query, body))), form))
}

for (const { query = '', body, message } of [
  { query: 'a=%zz', message: 'invalid URL escape "%zz"' },
  { query: '%&a', message: 'invalid URL escape "%"' },
  { query: 'a=%4', message: 'invalid URL escape "%4"' },
  { query: 'a=%"x', message: 'invalid URL escape "%\\"x"' },
  { query: 'a=%zz', body: 'a=%yy', message: 'invalid URL escape "%yy"' },
  { query: '%xx=%yy', message: 'invalid URL escape "%xx"' },
  { query: '%zz&a;b', message: 'invalid semicolon separator in query' },
  { body: 'value=a;b', message: 'invalid semicolon separator in query' },
] as readonly { query?: string; body?: string; message: string }[]) {
  void test(`form: ${query} ${body ?? ''} is refused`, () =>
    assert.throws(() => runToCompletion(parseForm(query, body)), new FormError(message)))
}

for (const { type, result } of [
  { type: 'application/x-www-form-urlencoded', result: true },
  { type: 'Application/X-WWW-Form-Urlencoded ; charset="utf-8"; a=b;', result: true },
  { type: 'application/x-www-form-urlencoded;', result: true },
  { type: '', result: false },
  { type: 'foo', result: false },
  { type: 'application/json', result: false },
  { type: 'multipart/form-data; boundary=x', result: false },
  { type: '/', result: 'mime: no media type' },
  { type: 'a b/c', result: 'mime: expected slash after first token' },
  { type: 'a/', result: 'mime: expected token after slash' },
  { type: 'a/b/c', result: 'mime: unexpected content after media subtype' },
  { type: 'a/b; c', result: 'mime: invalid media parameter' },
  { type: 'a/b;;', result: 'mime: invalid media parameter' },
  { type: 'a/b; c=1; C=2', result: 'mime: duplicate parameter name' },
]) {
  void test(`content type ${type}`, () => {
    if (typeof result === 'string') assert.throws(() => isForm(type), new FormError(result))
    else assert.equal(isForm(type), result)
  })
}

void test('a long value is decoded in steps, which split no character', () => {
  for (const offset of ['', 'a', 'aa', 'aaa']) {
    const value = offset + '😀'.repeat(10_000)
    const task = parseForm('', `value=${encodeURIComponent(value)}`)
    assert.deepEqual([task.next().done, task.next().done], [false, false])
    assert.equal(runToCompletion(task).get('value'), value)
  }
})
