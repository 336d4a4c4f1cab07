/** The `table` format: centred headings in capitals, right-aligned cells, and long cells on several lines. */
import { terminalWidth } from './terminal-width.ts'

const CELL_WIDTH_MAX = 30
/** The penalty for a line that exceeds the width. */
const TOO_LONG = 1e5

export function table(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const cells = rows.map((row) => row.map(wrap))
  const widths = headings.map((heading, column) => {
    return Math.max(widthOf(heading), ...cells.flatMap((row) => row[column]!.map(widthOf)))
  })
  const rule = `+${widths.map((width) => '-'.repeat(width + 2)).join('+')}+\n`
  const head = line(headings.map((heading, i) => centre(heading.toUpperCase(), widths[i]!)))
  const body = cells.map((row) => {
    const height = Math.max(...row.map((lines) => lines.length))
    return Array.from({ length: height }, (_, i) => {
      return line(row.map((lines, column) => right(lines[i] ?? '', widths[column]!)))
    }).join('')
  })
  return rule + head + rule + body.join('') + rule
}

/** The table of etcd 3.7: box-drawing characters, and cells that are trimmed and break only at newlines. */
export function boxTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = rows.flatMap((row) => {
    const cells = row.map((cell) => cell.trim().split('\n'))
    const height = Math.max(...cells.map((parts) => parts.length))
    return Array.from({ length: height }, (_, i) => cells.map((parts) => parts[i] ?? ''))
  })
  const widths = headings.map((_, i) =>
    Math.max(...[headings, ...lines].map((cells) => terminalWidth(cells[i]!))),
  )
  const rule = (joint: string): string => widths.map((width) => '─'.repeat(width + 2)).join(joint)
  const boxed = (cells: readonly string[]): string =>
    `│ ${cells.map((cell, i) => ' '.repeat(widths[i]! - terminalWidth(cell)) + cell).join(' │ ')} │\n`
  const head = boxed(headings.map((heading, i) => centre(heading.toUpperCase(), widths[i]!)))
  const body = lines.length === 0 ? '' : `├${rule('┼')}┤\n${lines.map(boxed).join('')}`
  return `┌${rule('┬')}┐\n${head}${body}└${rule('┴')}┘\n`
}

function line(cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |\n`
}

function centre(text: string, width: number): string {
  const space = width - widthOf(text)
  return ' '.repeat(Math.floor(space / 2)) + text + ' '.repeat(Math.ceil(space / 2))
}

function right(text: string, width: number): string {
  return ' '.repeat(width - widthOf(text)) + text
}

function widthOf(text: string): number {
  return Array.from(text).length
}

/**
 * Wraps a cell at spaces with minimum raggedness: the sum of the squared unused widths of all lines but the last is
 * minimal. A word longer than the limit raises the limit for the whole cell.
 */
function wrap(text: string): string[] {
  const words = text.replaceAll('\n', ' ').split(' ')
  const width = Math.max(CELL_WIDTH_MAX, ...words.map(widthOf))
  const cost: number[] = []
  const breaks: number[] = []
  for (let first = words.length - 1; first >= 0; first--) {
    if (widthOf(words.slice(first).join(' ')) <= width) {
      cost[first] = 0
      breaks[first] = words.length
      continue
    }
    cost[first] = Infinity
    for (let next = first + 1; next < words.length; next++) {
      const left = width - widthOf(words.slice(first, next).join(' '))
      const total = left * left + cost[next]! + (left < 0 ? TOO_LONG : 0)
      if (total < cost[first]!) {
        cost[first] = total
        breaks[first] = next
      }
    }
  }
  const lines: string[] = []
  for (let first = 0; first < words.length; first = breaks[first]!) {
    lines.push(words.slice(first, breaks[first]).join(' '))
  }
  return lines
}
