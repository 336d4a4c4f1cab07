import { ensureSyntaxTree, language } from '@codemirror/language'
import type { EditorState, Extension } from '@codemirror/state'
import { ViewPlugin } from '@codemirror/view'

const SLICE_MS = 10

/**
 * Checks the whole text after each edit. The editor's own syntax tree may cover only the visible part, and then ends with
 * an error. The rest is parsed in slices, so that a large value does not delay the typing.
 *
 * @param report gets the number of the first line with a syntax error, if any
 */
export function syntaxCheck(report: (wrongLine: number | undefined) => void): Extension {
  return ViewPlugin.define(() => {
    let timer: ReturnType<typeof setTimeout> | undefined
    const checkSoon = (state: EditorState): void => {
      clearTimeout(timer)
      timer = setTimeout(() => {
        const tree = ensureSyntaxTree(state, state.doc.length, SLICE_MS)
        if (tree === null && state.facet(language) !== null) return checkSoon(state)
        let at: number | undefined
        tree?.iterate({
          enter({ type, from }) {
            if (type.isError) at ??= from
            return at === undefined
          },
        })
        report(at === undefined ? undefined : state.doc.lineAt(at).number)
      })
    }
    return {
      update({ docChanged, state }) {
        if (docChanged) checkSoon(state)
      },
      destroy: () => clearTimeout(timer),
    }
  })
}
