import type { ScriptOptions, Choice, Choices } from './places.ts'

export function fishScript({ places, globals }: Choices, { program, descriptions }: ScriptOptions): string {
  const about = (choice: Choice): string => (descriptions ? ` -d ${quoted(choice.about)}` : '')
  const flag = (choice: Choice): string =>
    `-l ${choice.word.slice(2)}${choice.hasValue ? ' -r' : ''}${about(choice)}`
  const lines = places.flatMap(({ path, commands, flags, takesKey }) => {
    const when = `complete -c ${program} -n ${quoted(`test (__${program}_at) = "${path}"`)}`
    return [
      ...commands.map((choice) => `${when} -f -a ${choice.word}${about(choice)}`),
      ...(takesKey ? [`${when} -f -a '(__${program}_keys)'`] : []),
      ...flags.map((choice) => `${when} ${flag(choice)}`),
    ]
  })
  const anywhere = globals.map((choice) => `complete -c ${program} ${flag(choice)}`)
  const paths = places.slice(1).map(({ path }) => quoted(path))
  return `# fish completion for ${program}
function __${program}_at
  set -l at ''
  for word in (commandline -opc)[2..-1]
    set -l step (string trim -- "$at $word")
    if contains -- $step ${paths.join(' ')}
      set at $step
    end
  end
  echo "$at"
end
function __${program}_keys
  set -l words (commandline -opc)
  set -l current (commandline -ct | string unescape)
  string match -q -- '-*' "$current"; and return
  type -q -- $words[1]; and $words[1] __keys --current="$current" -- $words[2..-1] 2>/dev/null
end
${[...anywhere, ...lines].join('\n')}
`
}

function quoted(text: string): string {
  return `'${text.replace(/['\\]/g, '\\$&')}'`
}
