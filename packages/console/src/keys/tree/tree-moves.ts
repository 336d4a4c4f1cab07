import type { Row } from './key-tree.ts'

/** The row that a key press selects. `at` is the current row or -1, and `page` the number of visible rows. */
export function rowAfter(rows: readonly Row[], at: number, key: string, page: number): Row | undefined {
  const last = rows.findLastIndex(({ kind }) => kind !== 'more')
  switch (key) {
    case 'ArrowDown':
      return rows.slice(at + 1).find(({ kind }) => kind !== 'more')
    case 'ArrowUp':
      return rows.slice(0, Math.max(at, 0)).findLast(({ kind }) => kind !== 'more')
    case 'ArrowRight':
      return rows[at]?.isOpen === true ? rows[at + 1] : undefined
    case 'ArrowLeft': {
      const level = rows[at]?.level ?? 0
      return rows.slice(0, Math.max(at, 0)).findLast((row) => row.kind === 'folder' && row.level < level)
    }
    case 'Home':
      return rows[0]
    case 'End':
      return rows[last]
    case 'PageDown':
      return rows[Math.min(at + page, last)]
    case 'PageUp':
      return rows[Math.max(at - page, 0)]
    default:
      return undefined
  }
}
