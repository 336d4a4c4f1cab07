const WIDE = /[\p{sc=Han}\p{sc=Hangul}\u3000-\u30ff\uff01-\uff60\p{Emoji_Presentation}]/gu

/** The number of terminal cells that `text` occupies. */
export function terminalWidth(text: string): number {
  return Array.from(text).length + (text.match(WIDE)?.length ?? 0)
}
