// Checks that the docs match the checkout: links and anchors, the paths, tests and npm scripts that a page names, and the pages
// that source files refer to must exist, and the index must list every page. Commands must survive a paste into zsh, the shell of macOS.
// Usage: node scripts/check-docs.mjs [ROOT]
import { existsSync, readFileSync, readdirSync } from 'node:fs'
import { dirname, join, posix, resolve } from 'node:path'
import { root as ownRoot } from './setup.mjs'

const root = resolve(process.argv[2] ?? ownRoot)
const IGNORED = /^(?:node_modules|dist|\.git|.*\.etcd)$/

/** All files and directories under `directory`, relative to the root. */
function pathsIn(directory) {
  return readdirSync(join(root, directory), { withFileTypes: true }).flatMap((entry) => {
    if (IGNORED.test(entry.name)) return []
    const path = posix.join(directory, entry.name)
    return entry.isDirectory() ? [path, ...pathsIn(path)] : [path]
  })
}

const paths = pathsIn('')
const LINK = /\]\(([^)\s]+)\)/g
/** A path relative to the root, anywhere in the text. */
const PATH = /(?<![\w./:@-])(?:packages|tests|docs|scripts|benchmarks|examples|bin|\.ci)\/[\w./*-]*[\w/*]/g
/** A path suffix in backticks: `rpc/kv.ts`. */
const FILE = /`([\w./*-]+\.(?:ts|mjs|md|sh|proto))`/g
/** The argument selects test files by a substring of their path. */
const TEST = /\bnpm test -- (\w[\w./-]*)/g
const SCRIPT = /\bnpm run (\w[\w:-]*)/g
const PAGE = /\bdocs\/[\w./-]+\.md\b/g

const { scripts = {} } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))

/** Whether a path, or a path with this suffix, exists. `*` matches any part of a name. */
function exists(name, { isWhole }) {
  const pattern = name.replace(/\/$/, '').replaceAll('.', '\\.').replaceAll('*', '[^/]*')
  const whole = new RegExp(`${isWhole ? '^' : '(?:^|/)'}${pattern}$`)
  return paths.some((path) => whole.test(path))
}

/** The anchors of a page's headings, as GitHub derives them. */
function anchorsOf(text) {
  const headings = text.replace(/^```[\s\S]*?^```/gm, '').matchAll(/^#+ (.*)$/gm)
  return [...headings].map(([, heading]) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  )
}

function isLinkGood(link, page) {
  if (/^[a-z]+:/.test(link)) return true
  const [file, anchor] = link.split('#')
  const target = file === '' ? page : join(dirname(page), decodeURI(file))
  if (!existsSync(join(root, target))) return false
  return (
    anchor === undefined || anchorsOf(readFileSync(join(root, target), 'utf8')).includes(decodeURI(anchor))
  )
}

function brokenReferences(path) {
  const text = readFileSync(join(root, path), 'utf8')
  const all = (pattern) => [...text.matchAll(pattern)].map((match) => match[1] ?? match[0])
  if (!path.endsWith('.md')) return all(PAGE).filter((name) => !exists(name, { isWhole: true }))
  return [
    ...all(LINK).filter((link) => !isLinkGood(link, path)),
    ...all(PATH).filter((name) => !exists(name, { isWhole: true })),
    ...all(TEST).filter((part) => !paths.some((file) => file.endsWith('.test.ts') && file.includes(part))),
    ...all(SCRIPT).filter((name) => !Object.hasOwn(scripts, name)),
    ...all(FILE).filter((name) => !exists(name.replace(/^(?:\.\.?\/)+/, ''), { isWhole: false })),
  ]
}

/** The pages that the index does not link to, either directly or through the README.md of their directory. */
function unlistedPages() {
  const pages = paths.filter((path) => /^docs\/.*\.md$/.test(path))
  const listed = new Set(['docs/README.md'])
  for (const index of listed) {
    if (!index.endsWith('/README.md') || !pages.includes(index)) continue
    for (const [, link] of readFileSync(join(root, index), 'utf8').matchAll(LINK)) {
      listed.add(posix.join(dirname(index), link.split('#')[0]))
    }
  }
  return pages.filter((page) => !listed.has(page))
}

const BLOCK = /^ *```(\w*).*\n([^]*?)^ *```$/gm
/** A command of a transcript, with its continuation lines. */
const PROMPTED = /(?<=^ *\$ )(?:.*\\\n)*.*/gm
/** Text in which the shell expands no pattern: escapes, quotes, `${...}` and `$?`. */
const QUOTED = /\\[^]|'[^']*'|"(?:\\[^]|[^"\\])*"|\$\{[^}]*\}|\$\?/g
/**
 * An interactive zsh has no comments, rejects a pattern that matches no file, and looks up `=word` as a program. A `*` counts only
 * in a URL or in the value of a flag: elsewhere it is meant to match files.
 */
const BREAKS_IN_ZSH = /(?:^|\s)(?:#|=[^\s=])|\?|\[[^\s[]|[=:]\S*\*/

/**
 * The lines of a page's commands that bash runs as intended, and zsh does not. A block without a language counts as commands.
 *
 * @param {string} page
 * @returns {string[]}
 */
function linesThatBreakInZsh(page) {
  return [...readFileSync(join(root, page), 'utf8').matchAll(BLOCK)].flatMap(([, language, text]) => {
    if (!['', 'sh', 'bash', 'shell', 'console'].includes(language)) return []
    const commands = language === 'console' ? (text.match(PROMPTED) ?? []).join('\n') : text
    const unquoted = commands.replace(QUOTED, (quoted) => quoted.replace(/./g, '_')).split('\n')
    return commands.split('\n').filter((_, at) => BREAKS_IN_ZSH.test(unquoted[at]))
  })
}

const problems = [
  ...paths
    .filter((path) => /\.(?:md|ts|mjs|js)$|^bin\/\w+$/.test(path) && !path.endsWith('check-docs.test.ts'))
    .flatMap((path) =>
      [...new Set(brokenReferences(path))].map((name) => `${path} names ${name}, which is not there`),
    ),
  ...paths
    .filter((path) => path.endsWith('.md'))
    .flatMap((page) =>
      linesThatBreakInZsh(page).map(
        (line) => `${page} has a comment or an unquoted pattern, which breaks in zsh: ${line.trim()}`,
      ),
    ),
  ...unlistedPages().map((page) => `${page} is missing from docs/README.md`),
]
for (const problem of problems) process.stderr.write(`${problem}\n`)
process.exitCode = problems.length > 0 ? 1 : 0
