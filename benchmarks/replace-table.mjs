import { readFileSync, writeFileSync } from 'node:fs'

/** Replaces the text between `<!-- MARKER -->` and `<!-- /MARKER -->` in a file. */
export function replaceTable(path, lines, marker = 'bench') {
  if (lines === undefined) return
  const text = readFileSync(path, 'utf8')
  writeFileSync(
    path,
    text.replace(
      new RegExp(`(?<=<!-- ${marker} -->\n).*(?=<!-- /${marker} -->)`, 's'),
      () => `\n${lines}\n\n`,
    ),
  )
}
