/** The flags of a command, the labels of a metric, and so on. */
export type Group = readonly [title: string, names: readonly string[]]

const WIDTH = 140

/** Sorted lines of `title: name name`. A long group repeats its title, so that a diff shows it. */
export function formatNames(groups: readonly Group[]): string {
  const lines = groups.flatMap(([title, names]) => {
    const own = [`${title}:`]
    for (const name of [...new Set(names)].sort()) {
      if (own.at(-1)!.length + name.length >= WIDTH) own.push(`${title}:`)
      own[own.length - 1] += ` ${name}`
    }
    return own
  })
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
