/** The CodeMirror setup. It is a separate bundle that is loaded on demand. */
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { json } from '@codemirror/lang-json'
import { yaml } from '@codemirror/lang-yaml'
import { bracketMatching, foldGutter, foldKeymap, syntaxHighlighting } from '@codemirror/language'
import { unifiedMergeView } from '@codemirror/merge'
import { highlightSelectionMatches, search, searchKeymap } from '@codemirror/search'
import { Compartment, EditorState, type Extension, Text } from '@codemirror/state'
import { drawSelection, EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view'
import { words } from '../../../words/words.ts'
import { type Format, offsetOf } from '../format.ts'
import { syntaxCheck } from './syntax-check.ts'
import { highlighting, theme } from './theme.ts'

export interface EditorOptions {
  readonly text: string
  readonly format: Format
  readonly isReadOnly: boolean
  readonly label: string
  /** If set, the editor shows a diff against this text. */
  readonly original?: string | undefined
  /** Called after each edit with the whole text. */
  readonly onChange?: (text: string) => void
  /** Called some time after an edit with the number of the first line with a syntax error, if any. */
  readonly onChecked?: (wrongLine: number | undefined) => void
}

const languages = { json, yaml } as const
const lineEnds = new Compartment()

/** Mounts an editor in `parent`. The caller must destroy it. */
export function createEditor(parent: HTMLElement, options: EditorOptions): EditorView {
  const { text, format, isReadOnly, label, original, onChange, onChecked } = options
  // Byte offsets are shown only when read-only, because an edited line can have any number of bytes.
  const isDump = format === 'hex' && isReadOnly
  // The Content Security Policy forbids inline styles, but in a shadow root the editor can add its own.
  const root = parent.shadowRoot ?? parent.attachShadow({ mode: 'open' })
  const extensions: Extension[] = [
    lineEnds.of(EditorState.lineSeparator.of(separatorOf(text))),
    EditorState.readOnly.of(isReadOnly),
    EditorView.editable.of(!isReadOnly),
    EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
    format === 'hex' ? [] : EditorView.lineWrapping,
    EditorState.phrases.of(words.editor),
    lineNumbers(isDump ? { formatNumber: offsetOf } : {}),
    foldGutter(),
    history(),
    drawSelection(),
    highlightSpecialChars(),
    highlightSelectionMatches(),
    bracketMatching(),
    search({ top: true }),
    syntaxHighlighting(highlighting),
    theme,
    keymap.of([...searchKeymap, ...historyKeymap, ...foldKeymap, ...defaultKeymap]),
    format === 'json' || format === 'yaml' ? languages[format]() : [],
    original === undefined ? [] : unifiedMergeView({ original, mergeControls: !isReadOnly && mergeControl }),
    EditorView.updateListener.of(({ docChanged, state }) => {
      if (docChanged) onChange?.(state.sliceDoc())
    }),
    onChecked === undefined ? [] : syntaxCheck(onChecked),
  ]
  return new EditorView({ parent: root, root, state: EditorState.create({ doc: text, extensions }) })
}

/** Replaces the text with a minimal change, which preserves the scroll position. */
export function showText(view: EditorView, text: string): void {
  const separator = separatorOf(text)
  const before = view.state.doc.toString()
  const after = text.split(separator).join('\n')
  const lengthMin = Math.min(before.length, after.length)
  let from = 0
  while (from < lengthMin && before[from] === after[from]) from++
  let rest = 0
  while (rest < lengthMin - from && before.at(-1 - rest) === after.at(-1 - rest)) rest++
  const insert = Text.of(after.slice(from, after.length - rest).split('\n'))
  view.dispatch({
    changes: { from, to: before.length - rest, insert },
    effects: lineEnds.reconfigure(EditorState.lineSeparator.of(separator)),
  })
}

/** Picks a single line separator, so that the editor does not normalize other line endings. */
function separatorOf(text: string): string {
  return /\r\n/.test(text) && !/(?<!\r)\n/.test(text) ? '\r\n' : '\n'
}

/** The buttons that resolve a conflict: keep the local text or take the stored one. */
function mergeControl(type: 'accept' | 'reject', action: (event: MouseEvent) => void): HTMLElement {
  const button = document.createElement('button')
  button.textContent = words.mergeControls[type]
  button.name = type
  button.addEventListener('mousedown', action)
  return button
}
