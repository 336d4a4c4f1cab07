/** The editor theme. It uses the page's CSS variables, which are inherited into the shadow root. */
import { HighlightStyle } from '@codemirror/language'
import { EditorView } from '@codemirror/view'
import { tags } from '@lezer/highlight'

export const highlighting = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: 'var(--code-name)' },
  { tag: [tags.string, tags.special(tags.string)], color: 'var(--code-string)' },
  { tag: [tags.number, tags.bool, tags.null, tags.keyword, tags.atom], color: 'var(--code-number)' },
  { tag: [tags.comment, tags.meta], color: 'var(--text-soft)' },
])

const selection = { backgroundColor: 'var(--selection)' }

export const theme = EditorView.theme({
  '&': { color: 'var(--text)', backgroundColor: 'var(--surface)', maxHeight: 'var(--editor-height)' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', fontSize: 'var(--size-code)', lineHeight: '1.55' },
  '.cm-content': { caretColor: 'var(--accent)', padding: 'var(--space-2) 0' },
  '.cm-gutters': { color: 'var(--text-soft)', backgroundColor: 'transparent', border: 'none' },
  '.cm-cursor': { borderLeftColor: 'var(--accent)' },
  '&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground': selection,
  '.cm-selectionBackground': selection,
  '.cm-selectionMatch, .cm-searchMatch': { backgroundColor: 'var(--match)' },
  '.cm-specialChar': { color: 'var(--bad)' },
  '.cm-panels': { color: 'var(--text)', backgroundColor: 'var(--surface-2)', border: 'none' },
  '.cm-textfield, .cm-button': {
    color: 'var(--text)',
    background: 'var(--surface)',
    border: '1px solid var(--line-strong)',
    borderRadius: 'var(--radius)',
  },
  '.cm-foldPlaceholder': { color: 'var(--text-soft)', background: 'var(--surface-2)', border: 'none' },
  '&.cm-merge-b .cm-changedLine, .cm-insertedLine': { backgroundColor: 'var(--added)' },
  '.cm-deletedChunk': { backgroundColor: 'var(--removed)' },
  '&.cm-merge-b .cm-changedText': { background: 'var(--added-text)' },
  '& .cm-deletedChunk .cm-deletedText': { background: 'var(--removed-text)' },
  '.cm-deletedLine del, .cm-insertedLine': { textDecoration: 'none' },
  '&.cm-merge-b .cm-changedLineGutter': { background: 'var(--good)' },
  '& .cm-deletedLineGutter': { background: 'var(--bad)' },
  '.cm-deletedChunk .cm-chunkButtons': { insetInlineEnd: 'var(--space-2)' },
  '.cm-deletedChunk button': {
    font: '500 var(--size-small)/1.4 var(--sans)',
    color: 'var(--text) !important',
    background: 'var(--surface) !important',
    border: '1px solid var(--line-strong)',
    borderRadius: 'var(--radius)',
    padding: '2px 8px !important',
    margin: '2px !important',
  },
})
