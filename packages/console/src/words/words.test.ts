import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chinese } from './chinese.ts'
import { english } from './english.ts'
import { languageOf } from './language.ts'

/** Flattens the texts to [path, text] pairs. A text with parameters is a function. */
function textsIn(words: object, path = ''): [string, unknown][] {
  return Object.entries(words).flatMap(([name, value]: [string, unknown]) =>
    typeof value === 'object' && value !== null ? textsIn(value, `${path}${name}.`) : [[path + name, value]],
  )
}

/** Texts that are not translated. */
const shared = new Set([
  'saveKeys',
  'formats.json',
  'formats.yaml',
  'formats.protobuf',
  'memberStates.leader',
  'memberStates.follower',
  'peerUrl',
  'peerUrls',
])

test('no text is missing, empty or untranslated', () => {
  const { editor: _, ...own } = chinese
  const { editor: __, ...originals } = english
  const translated = new Map(textsIn(own))
  assert.deepEqual(
    [...translated.keys()],
    textsIn(originals).map(([name]) => name),
  )
  for (const [name, text] of textsIn(originals)) {
    if (shared.has(name)) continue
    assert.match(String(translated.get(name)), /\p{Script=Han}/u, name)
    assert.notEqual(text, '', name)
  }
})

for (const [wanted, language] of [
  [['zh-CN', 'en'], 'zh-CN'],
  [['zh-Hant-TW'], 'zh-CN'],
  [['de-DE', 'zh', 'en'], 'zh-CN'],
  [['de', 'en-GB', 'zh'], 'en'],
  [['de'], 'en'],
  [[], 'en'],
] as const) {
  test(`a browser that wants ${wanted.join(', ') || 'nothing'} gets ${language}`, () => {
    assert.equal(languageOf(wanted), language)
  })
}
