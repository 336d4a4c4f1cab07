import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { Icon } from '../../parts/icon.tsx'
import { notifyError } from '../../parts/notices.ts'
import { PlainText } from '../../parts/plain-text.tsx'
import { go, keysRouteTo } from '../../route/location.ts'
import { addressOf, type KeysRoute, type Route } from '../../route/route.ts'
import { count } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import type { KeyTree, Row } from './key-tree.ts'
import { rowAfter } from './tree-moves.ts'

/** Must match the row height in the stylesheet. */
const ROW_PX = 32
/** Rows rendered above and below the viewport. */
const SPARE_ROWS = 10

export interface TreeViewProps {
  /** A tree, or a flat list of search results. */
  readonly tree: Pick<KeyTree, 'rows' | 'readMore'> & Partial<Pick<KeyTree, 'open' | 'close'>>
  readonly selected: string | undefined
  readonly unsaved: ReadonlyMap<string, unknown>
  /** 2 for a tree of v2 keys. */
  readonly api?: KeysRoute['api']
}

/** A virtualized tree: only the rows near the viewport are in the DOM. */
export function TreeView({ tree, selected, unsaved, api }: TreeViewProps): VNode {
  const routeTo = ({ kind, path }: Row): Route =>
    keysRouteTo({ api, ...(kind === 'folder' ? { folder: path } : { key: path }) })
  const rows = tree.rows.value
  const box = useRef<HTMLDivElement>(null)
  const [{ top, height }, setView] = useState({ top: 0, height: 800 })
  const [active, setActive] = useState<string | undefined>(selected)
  const first = Math.max(0, Math.floor(top / ROW_PX) - SPARE_ROWS)
  const seen = rows.slice(first, Math.ceil((top + height) / ROW_PX) + SPARE_ROWS)
  const measure = (): void => {
    const { scrollTop, clientHeight } = box.current!
    setView({ top: scrollTop, height: clientHeight })
  }
  useLayoutEffect(() => {
    const observer = new ResizeObserver(measure)
    observer.observe(box.current!)
    return () => observer.disconnect()
  }, [])
  useEffect(() => {
    for (const { kind, path } of seen) if (kind === 'more') tree.readMore(path).catch(notifyError)
  })
  const at = rows.findIndex(({ kind, path }) => path === active && kind !== 'more')
  const isThere = at >= 0
  useEffect(() => setActive(selected), [selected])
  useEffect(() => {
    if (isThere) showRow(box.current!, at)
    // `at` is not a dependency, so that rows inserted or removed above do not cause a scroll.
  }, [active, isThere])

  const open = (row: Row): void => {
    if (row.kind === 'folder') {
      if (row.isOpen) tree.close?.(row.path)
      else tree.open?.(row.path).catch(notifyError)
    }
    // On a narrow screen, navigating would hide the tree, so a folder only expands.
    if (row.kind === 'key' || isBesidePage(box.current!)) go(routeTo(row))
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const row = rows[at]
    if (event.key === 'Enter' || event.key === ' ') {
      if (row) open(row)
    } else if (row && event.key === 'ArrowRight' && row.kind === 'folder' && !row.isOpen) open(row)
    else if (row && event.key === 'ArrowLeft' && row.isOpen) open(row)
    else {
      const next = rowAfter(rows, at, event.key, Math.floor(height / ROW_PX))
      if (next === undefined) return
      setActive(next.path)
      go(routeTo(next), { replace: true })
    }
    event.preventDefault()
  }
  return (
    <div
      ref={box}
      class="tree"
      role="tree"
      tabIndex={0}
      aria-label={words.keys}
      aria-activedescendant={isThere ? idOf(at) : undefined}
      onScroll={measure}
      onKeyDown={onKeyDown}
    >
      <div role="none" style={{ height: `${rows.length * ROW_PX}px` }}>
        {seen.map((row, i) => (
          <TreeRow
            key={`${row.kind} ${row.path}`}
            row={row}
            id={idOf(first + i)}
            top={(first + i) * ROW_PX}
            isActive={first + i === at}
            isSelected={row.path === selected}
            isUnsaved={unsaved.has(row.path)}
            address={addressOf(routeTo(row))}
            onOpen={() => {
              setActive(row.path)
              open(row)
            }}
          />
        ))}
      </div>
    </div>
  )
}

/** Whether the screen is wide enough to show the tree next to a page. */
function isBesidePage(box: HTMLElement): boolean {
  return box.getBoundingClientRect().right < innerWidth - 100
}

function idOf(index: number): string {
  return `row-${index}`
}

function showRow(box: HTMLElement, index: number): void {
  const top = index * ROW_PX
  if (top < box.scrollTop) box.scrollTop = top
  else if (top + ROW_PX > box.scrollTop + box.clientHeight) box.scrollTop = top + ROW_PX - box.clientHeight
}

interface TreeRowProps {
  readonly row: Row
  readonly id: string
  readonly top: number
  readonly isActive: boolean
  readonly isSelected: boolean
  readonly isUnsaved: boolean
  readonly address: string
  readonly onOpen: () => void
}

function TreeRow(props: TreeRowProps): VNode {
  const { row, id, top, isActive, isSelected, isUnsaved, address, onOpen } = props
  const { kind, path, prefixLength, level, isOpen } = row
  const isFolder = kind === 'folder'
  const style = { transform: `translateY(${top}px)`, paddingInlineStart: `${level * 16 - 8}px` }
  if (kind === 'more') {
    return (
      <div id={id} class="row more aside" role="treeitem" aria-level={level} style={style}>
        {words.reading}
      </div>
    )
  }
  const onClick = (event: MouseEvent): void => {
    // Let the browser handle modified clicks, which open the link in a new tab or window.
    if (event.ctrlKey || event.metaKey || event.shiftKey) return
    event.preventDefault()
    onOpen()
  }
  return (
    <a
      id={id}
      class={`row ${kind}${isActive ? ' active' : ''}`}
      role="treeitem"
      tabIndex={-1}
      href={address}
      aria-level={level}
      aria-expanded={isFolder ? isOpen : undefined}
      aria-selected={isSelected}
      style={style}
      onClick={onClick}
    >
      {isFolder && <Icon name="folder" />}
      <span class="row-name">
        <PlainText text={path.slice(prefixLength) || path} />
      </span>
      {isUnsaved && <span class="dot warn" title={words.unsaved} />}
      {row.count !== undefined && <span class="aside">{count(row.count)}</span>}
    </a>
  )
}
