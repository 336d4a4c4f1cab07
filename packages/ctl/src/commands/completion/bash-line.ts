/** Bash inserts a completion as it is, so its quoting must continue exactly where the line stops. */

export interface BashLine {
  /** Without quotes and escapes. The last one is being completed. */
  readonly words: readonly string[]
  /** The quote that is open at the end, or empty. */
  readonly quote: string
  /** Whether that quote is the last character. */
  readonly isOpening: boolean
  /** Whether the line ends with a backslash that escapes whatever comes next. */
  readonly isEscaping: boolean
  /** Whether the last word starts an expansion or a redirection, which appended text would become part of. */
  readonly expands: boolean
}

/** Splits a line as sh does, but expands nothing. */
export function splitLine(line: string): BashLine {
  const words: string[] = []
  let [word, quote] = ['', '']
  let [isInWord, isOpening, isEscaping, expands] = [false, false, false, false]
  for (const character of line) {
    if (quote === '' && !isEscaping && ' \t\n'.includes(character)) {
      if (isInWord) words.push(word)
      word = ''
      isInWord = expands = false
      continue
    }
    isInWord = true
    isOpening = quote === '' && !isEscaping && `'"`.includes(character)
    if (isEscaping) {
      word += quote === '' || '$`"\\'.includes(character) ? character : `\\${character}`
      isEscaping = false
    } else if (character === quote) quote = ''
    else if (quote === "'") word += character
    else if (character === '\\') isEscaping = true
    else if (isOpening) quote = character
    else {
      expands ||= (quote === '' ? '$`!<>' : '$`!').includes(character)
      word += character
    }
  }
  return { words: [...words, word], quote, isOpening, isEscaping, expands }
}

/** The text that extends the last word to `key`, or undefined if nothing does so safely. */
export function textToAppend(key: string, line: BashLine): string | undefined {
  const { words, quote, isOpening, isEscaping, expands } = line
  const rest = key.slice(words.at(-1)!.length)
  if (expands || (isEscaping && quote !== '')) return undefined
  if (quote === '') {
    const text = rest.replace(/[^\w@%+=:,./\u0080-\uffff-]/g, '\\$&')
    if (!isEscaping) return text
    // Bash itself leaves such a backslash, if it is all that the candidates share.
    return text.startsWith('\\') ? text.slice(1) : undefined
  }
  const text = rest.replace(quote === '"' ? /["$`\\!]/g : /'/g, `${quote}\\$&${quote}`)
  // Readline drops a quote that directly follows the opening one, and adds the closing one unless the text ends with one.
  return `${isOpening && text.startsWith(quote) ? quote : ''}${text}${text.endsWith(quote) ? quote : ''}`
}
