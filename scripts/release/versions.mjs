// Decides whether a checkout can be released.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from './run.mjs'

/** The places that repeat the version of package.json. */
const COPIES = [
  { path: 'package-lock.json', pattern: /"version": "(.*)"/, fix: 'run `npm install`' },
  {
    path: 'packages/api/src/generated/version.ts',
    pattern: /OWN_VERSION = '(.*)'/,
    fix: 'run `node scripts/generate-api.mjs`',
  },
  { path: 'charts/etcd-ts/Chart.yaml', pattern: /^version: ['"]?([^'"\s]*)/m, fix: 'set `version` there' },
  {
    path: 'charts/etcd-ts/Chart.yaml',
    pattern: /^appVersion: ['"]?([^'"\s]*)/m,
    fix: 'set `appVersion` there',
  },
  { path: 'CHANGELOG.md', pattern: /^## (\S*)/m, fix: 'start it with a section for this version' },
]

const read = (root, path) => readFileSync(join(root, path), 'utf8')

/** @returns a message for each file that disagrees with package.json about the version */
function versionProblems(root) {
  const { version } = JSON.parse(read(root, 'package.json'))
  return COPIES.flatMap(({ path, pattern, fix }) => {
    const found = pattern.exec(read(root, path))?.[1] ?? 'no version'
    return found === version ? [] : `${path} has ${found}, but package.json has ${version}: ${fix}.`
  })
}

/**
 * Describes the release of the checkout's last commit. An untagged commit is a trial, whose changelog needs no date yet.
 *
 * @returns `{ version, notes, isTagged }`, where `notes` is the changelog's section
 * @throws Error that lists all that must be fixed first
 */
export function readRelease(root) {
  const git = (...args) => run('git', args, root).stdout.split('\n').filter(Boolean)
  const { version } = JSON.parse(read(root, 'package.json'))
  const tag = `v${version}`
  const tags = git('tag', '--list', '--points-at=HEAD', 'v[0-9]*')
  const isTagged = tags.includes(tag)
  const [, section = ''] = read(root, 'CHANGELOG.md').split(/^## /m)
  const [heading, ...lines] = section.split('\n')
  const notes = lines.join('\n').trim()

  const problems = versionProblems(root)
  const changes = git('status', '--porcelain', '--untracked-files=normal')
  if (changes.length > 0)
    problems.push(['The checkout has changes: commit, stash or remove them.', ...changes].join('\n    '))
  for (const other of tags.filter((name) => name !== tag))
    problems.push(
      `The commit is tagged ${other}, but package.json has ${version}: run \`git tag -d ${other}\`, correct the version, and tag again.`,
    )
  if (!isTagged && git('tag', '--list', tag).length > 0)
    problems.push(`${tag} is the tag of another commit: check it out, or raise the version in package.json.`)
  if (isTagged && !/ \(\d{4}-\d\d-\d\d\)$/.test(heading))
    problems.push(`CHANGELOG.md has no date for ${tag}: write \`## ${version} (YYYY-MM-DD)\`, and tag again.`)
  if (notes === '') problems.push('The first section of CHANGELOG.md is empty: describe the changes there.')
  if (problems.length > 0) throw new Error([`Cannot release ${version}:`, ...problems].join('\n- '))
  return { version, notes: `${notes}\n`, isTagged }
}
