// Markdown helpers for the generated reference pages.

/** Inline code, or nothing for an empty string. */
export function code(text) {
  return text === '' ? '' : `\`${text}\``
}

/** A table. Cells are Markdown on one line; `|` is escaped. */
export function table(header, rows) {
  const line = (cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [header, header.map(() => '---'), ...rows].map(line).join('\n')
}
