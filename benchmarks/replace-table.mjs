import { readFileSync, writeFileSync } from 'node:fs'

/** Replaces the text between `<!-- bench -->` and `<!-- /bench -->` in a file. */
export function replaceTable(path, lines) {
  if (lines === undefined) return
  const text = readFileSync(path, 'utf8')
  writeFileSync(
    path,
    text.replace(/(?<=<!-- bench -->\n)[\s\S]*(?=<!-- \/bench -->)/, () => `\n${lines}\n\n`),
  )
}
