/** Matches a string, a punctuation character, or a literal such as a number. */
const TOKEN = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g

/** Pretty-prints valid JSON. Only whitespace changes; `JSON.parse` would round long numbers. */
export function indentJson(text: string): string {
  let result = ''
  let depth = 0
  let last = ''
  const newLine = (): string => `\n${'  '.repeat(depth)}`
  for (const [token] of text.matchAll(TOKEN)) {
    const isEnd = token === '}' || token === ']'
    if (isEnd) depth--
    if (/^[{[]$/.test(last) ? !isEnd : isEnd || last === ',') result += newLine()
    result += token === ':' ? ': ' : token
    if (token === '{' || token === '[') depth++
    last = token
  }
  return result
}
