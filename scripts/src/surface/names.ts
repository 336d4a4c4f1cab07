/** The flags of a command, the labels of a metric, and so on. */
export type Group = readonly [title: string, names: readonly string[]]

/** Sorted lines of `title: name`, so that a diff shows only what has changed. An empty group has its title alone. */
export function formatNames(groups: readonly Group[]): string {
  const lines = groups.flatMap(([title, names]) =>
    names.length === 0 ? [`${title}:`] : [...new Set(names)].map((name) => `${title}: ${name}`),
  )
  return `${lines.sort().join('\n')}\n`
}

/** What `after` lacks. Both are results of `formatNames`. */
export function removedNames(before: string, after: string): string[] {
  const kept = new Set(entriesOf(after))
  return [...new Set(entriesOf(before))]
    .filter((entry) => !kept.has(entry))
    .map((entry) => `${entry} is removed`)
}

function entriesOf(text: string): string[] {
  return [...text.matchAll(/^(.+?):(.*)$/gm)].flatMap(([, title, names]) =>
    names!.split(' ').map((name) => `${title} ${name}`.trim()),
  )
}
