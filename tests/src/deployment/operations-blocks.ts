/** The blocks of commands in docs/operations/. */
import { readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryRoot } from '@etcd-ts/testkit'

const directory = join(repositoryRoot, 'docs', 'operations')
/** Output and configuration. */
const NOT_COMMANDS = ['text', 'json', 'yaml']

export interface Block {
  /** `PAGE: HEADING`, followed by a number from the second block below a heading on. */
  readonly name: string
  readonly language: string
  readonly text: string
  /** The lines of a `text` block that follows directly. */
  readonly output: readonly string[]
}

export const blocks: readonly Block[] = readdirSync(directory)
  .filter((file) => file.endsWith('.md'))
  .flatMap((file) => [...blocksOf(file)])

function* blocksOf(file: string): Iterable<Block> {
  const parts = readFileSync(join(directory, file), 'utf8').matchAll(
    /^#+ (.*)|^( *)```(\w*).*\n([^]*?)^ *```$(?:\n\n *```text\n([^]*?)\n *```$)?/gm,
  )
  let [section, count] = ['', 0]
  for (const [, heading, indent, language = '', indented = '', shown] of parts) {
    const text = indented.replace(new RegExp(`^${indent}`, 'gm'), '')
    const output = shown?.split('\n').map((line) => line.trim()) ?? []
    if (heading !== undefined) [section, count] = [`${file.replace('.md', '')}: ${heading}`, 0]
    else if (!NOT_COMMANDS.includes(language))
      yield { name: ++count === 1 ? section : `${section} ${count}`, language, text, output }
  }
}

/** The names of the first `count` blocks below a heading. */
export function stepsOf(section: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => (i === 0 ? section : `${section} ${i + 1}`))
}

/** The blocks that operations.test.ts does not run, by reason. */
export const EXCLUDED: Readonly<Record<string, readonly string[]>> = {
  'security-page.test.ts runs the transcripts': blocks
    .filter(({ name, language }) => language === 'console' && /^(security|tls):/.test(name))
    .map(({ name }) => name),
  'vm/systemd.ts runs them': blocks.map(({ name }) => name).filter((name) => name.startsWith('installing:')),
  'needs a browser': ['console: Behind a reverse proxy'],
  'needs Kubernetes or a registry': ['helm: Helm chart', 'helm: Authentication', 'kubernetes: The image'],
  'vm/kubeadm.ts runs them': [
    'kubernetes: Moving a cluster to etcd-ts',
    'kubernetes: Going back to etcd',
    'kubernetes: Backups',
    'kubernetes: Restoring',
    'kubernetes: Restoring 2',
  ],
  'needs Kubernetes; see kubernetes/chart.ts': [
    'helm: Restarting all pods',
    'helm: Restore and recovery',
    'helm: Restoring a backup',
    'helm: Restoring a backup 2',
    'helm: Recovering from a lost quorum',
    'helm: Recovering from a lost quorum 2',
  ],
  'needs Kubernetes; cluster/recovery-logs.test.ts has the wait': stepsOf('helm: A recovery that waits', 3),
  'needs Docker; see docker-engine.test.ts': ['running: Containers', 'running: Containers 2'],
  'needs Docker; directory-owners.test.ts changes the owner without it': ['migrating: Containers'],
  'changes the system; see systemd.test.ts': ['running: systemd'],
  'takes fixed ports; see cluster-script.test.ts': ['clusters: A local cluster'],
  'starts a single member on the default ports': ['running: Running a member', 'sizing: JavaScript heap'],
}
