/** Plain columns that fit a width. */
import { terminalWidth } from '../../output/terminal-width.ts'

export interface Column<Row> {
  readonly heading: string
  readonly cell: (row: Row) => string
  /** Left-aligned, and shortened if space is tight. Other columns hold numbers. */
  readonly isText?: true
  /** Columns with a rank are left out if space is tight, the highest first. */
  readonly rank?: number
}

const GAP = '  '
/** Columns are left out before a text is cut shorter than this. */
const TEXT_WIDTH_MIN = 16
const TEXT_WIDTH_MAX = 80

/** The heading and a line for each row, none wider than `width`. */
export function columns<Row>(all: readonly Column<Row>[], rows: readonly Row[], width: number): string[] {
  let shown = all.map((column) => {
    const cells = [column.heading, ...rows.map((row) => cut(column.cell(row), TEXT_WIDTH_MAX))]
    return { ...column, cells, width: Math.max(...cells.map(terminalWidth)) }
  })
  const total = (textWidthMax = Infinity): number =>
    shown.reduce(
      (sum, column) =>
        sum + GAP.length + (column.isText ? Math.min(column.width, textWidthMax) : column.width),
      -GAP.length,
    )
  for (const rank of all.flatMap((column) => column.rank ?? []).sort((a, b) => b - a))
    if (total(TEXT_WIDTH_MIN) > width) shown = shown.filter((column) => column.rank !== rank)
  let textWidthMax = Math.max(...shown.map((column) => column.width))
  while (textWidthMax > 4 && total(textWidthMax) > width) textWidthMax--
  return Array.from({ length: rows.length + 1 }, (_, at) => {
    const cells = shown.map(({ cells, isText, width }) => {
      if (!isText) return cells[at]!.padStart(width)
      const room = Math.min(width, textWidthMax)
      const text = cut(cells[at]!, room)
      return text + ' '.repeat(room - terminalWidth(text))
    })
    return cut(cells.join(GAP).trimEnd(), width)
  })
}

/** Shortens `text` to `width` terminal cells, with an ellipsis. */
export function cut(text: string, width: number): string {
  if (terminalWidth(text) <= width) return text
  let kept = ''
  for (const character of text) {
    if (terminalWidth(kept + character) >= width) break
    kept += character
  }
  return `${kept}…`
}
