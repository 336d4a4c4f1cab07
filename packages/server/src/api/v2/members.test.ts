import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseUrls } from './members.ts'

void test('the URLs of a body are trimmed and sorted', () => {
  const text = '{"PeerUrls":["http://c:1"],"peerURLs":["http://b:2"," http://a:1 "],"name":5}'
  assert.deepEqual(parseUrls(text), ['http://a:1', 'http://b:2'])
})

const struct = 'Go value of type struct { PeerURLs []string "json:\\"peerURLs\\"" }'
for (const { text, error } of [
  { text: '', error: 'unexpected end of JSON input' },
  { text: '{"peerURLs":["http://a:1"]} x', error: "invalid character 'x' after top-level value" },
  { text: '[]', error: `json: cannot unmarshal array into ${struct}` },
  { text: '5', error: `json: cannot unmarshal number into ${struct}` },
  { text: 'true', error: `json: cannot unmarshal bool into ${struct}` },
  {
    text: '{"peerURLs":"x"}',
    error: 'json: cannot unmarshal string into Go struct field .peerURLs of type []string',
  },
  {
    text: '{"peerURLs":[1]}',
    error: 'json: cannot unmarshal number into Go struct field .peerURLs of type string',
  },
  { text: '{"peerURLs":[]}', error: 'no valid URLs given' },
  { text: 'null', error: 'no valid URLs given' },
  { text: '{"peerURLs":[null]}', error: 'URL scheme must be http, https, unix, or unixs: ' },
  { text: '{"peerURLs":["http://a"]}', error: 'URL address does not have the form "host:port": http://a' },
  { text: '{"peerURLs":["http://a:1/x"]}', error: 'URL must not contain a path: http://a:1/x' },
]) {
  void test(`members body ${text}`, () => assert.throws(() => parseUrls(text), { message: error }))
}
