// Renders the command trees of etcdctl and etcdutl as Markdown, for the pages in scripts/reference/.
import { code, table } from './markdown.mjs'

/** Help text as Markdown: flags, variables and `<placeholders>` become code. */
export function prose(text) {
  return text.replace(
    /`[^`]*`|(?<![\w-])--?[a-z][\w-]*(?:=\w+)?|(?<=\s)--(?=[\s,])|\bETCD(?:CTL)?_\w+|<\w+>|\[\w+\]|\\xNN|\*/g,
    (match) => (match.startsWith('`') ? match : code(match)),
  )
}

/** Several paragraphs of help. Those that are indented or start with a prompt become code blocks. */
function paragraphs(text) {
  return text
    .split('\n\n')
    .map((block) => (/^[\t$]/.test(block) ? fenced(block.replace(/^\t/gm, '')) : prose(block)))
}

function fenced(text) {
  return `\`\`\`text\n${text}\n\`\`\``
}

function sentence(text) {
  return prose(text.replace(/^./, (letter) => letter.toUpperCase()).replace(/\.?$/, '.'))
}

/**
 * A table of flags, of either API.
 *
 * @param variableOf returns a flag's environment variable; without it, the table has no such column
 */
export function flagTable(flags, variableOf) {
  const rows = flags.map((flag) => {
    const names = flag.names ?? [flag.name, flag.short].filter(Boolean)
    return [
      names.map((name) => code(`${name.length === 1 ? '-' : '--'}${name}`)).join(', '),
      ...(variableOf ? [code(variableOf(flag))] : []),
      flag.type.replace('int64', 'int'),
      flag.required ? 'required' : code(flag.default ?? ''),
      prose(flag.usage),
    ]
  })
  return table(['flag', ...(variableOf ? ['variable'] : []), 'type', 'default', 'description'], rows)
}

/** A table of exit codes. Throws if `meanings` lacks a member of `codes`. */
export function exitCodeTable(codes, meanings) {
  const rows = Object.entries(codes).map(([name, value]) => {
    if (!(name in meanings)) throw new Error(`exit code ${name} is not documented`)
    return [String(value), meanings[name]]
  })
  return table(['code', 'meaning'], rows)
}

/** Loads the runnable commands under `group`, sorted by name. Each gets its `parents` and the flags that it inherits. */
async function leavesOf(group, parents = [], inherited = []) {
  const entries = group.commands.filter(({ isHidden }) => !isHidden)
  const leaves = entries
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(async (entry) => {
      const command = await entry.load()
      return command.commands
        ? leavesOf(command, [...parents, command.name], [...inherited, ...(command.sharedFlags ?? [])])
        : [{ ...command, parents, flags: [...(command.flags ?? []), ...inherited] }]
    })
  return (await Promise.all(leaves)).flat()
}

/**
 * An index of the commands under `root`, followed by a section for each.
 *
 * @param headingPrefix keeps the anchors apart when a page has two command trees
 */
export async function commandSections(root, { program = root.name, headingPrefix = '' } = {}) {
  const commands = (await leavesOf(root)).map((command) => ({
    name: [...command.parents, command.name].join(' '),
    summary: sentence(command.short ?? command.usage),
    use: [program, ...command.parents, command.use ?? `${command.name} ${command.argsUsage}`]
      .join(' ')
      .trim(),
    details: [command.long, command.notes, command.description].filter(Boolean).flatMap(paragraphs),
    flags: command.flags,
  }))
  const index = commands.map(({ name, summary }) => [
    `[${code(name)}](#${(headingPrefix + name).replaceAll(' ', '-')})`,
    summary,
  ])
  const sections = commands.flatMap(({ name, summary, use, details, flags }) => [
    `### ${headingPrefix}${name}`,
    summary,
    fenced(use),
    ...details,
    ...(flags.length > 0 ? [flagTable(flags)] : []),
  ])
  return [table(['command', 'description'], index), ...sections].join('\n\n')
}
