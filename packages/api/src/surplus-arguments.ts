/**
 * The error of a command that has more than `countMax` positional arguments, if it has. They are not shown, because they may be part
 * of a secret. Two kinds ask for nothing: an empty one, as from `"$OPTIONS"`, and the `true` of `--flag true` where no argument is taken.
 */
export function surplusArguments(
  command: string,
  args: readonly string[],
  countMax: number,
): string | undefined {
  if (args.slice(countMax).every((arg) => arg === '' || (arg === 'true' && countMax === 0))) return undefined
  if (countMax === 0) return `${command} command accepts no arguments`
  const count = `${countMax} argument${countMax === 1 ? '' : 's'}`
  return `${command} command accepts at most ${count}, but got ${args.length}; quote an argument that contains spaces`
}
