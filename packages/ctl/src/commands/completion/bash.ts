import type { ScriptOptions, Choice, Choices } from './places.ts'

/** The completion script for bash, which cannot show descriptions. */
export function bashScript({ places, globals }: Choices, { program }: ScriptOptions): string {
  const words = (choices: readonly Choice[]): string => choices.map(({ word }) => word).join(' ')
  const paths = places.slice(1).map(({ path }) => `      '${path}') at=$step ;;`)
  const cases = places.map(({ path, commands, flags, takesKey }) => {
    return `    '${path}') commands='${words(commands)}' flags='${words(flags)}'${takesKey ? ' keys=1' : ''} ;;`
  })
  return `# bash completion for ${program}
_${program}() {
  local current=\${COMP_WORDS[COMP_CWORD]} at= step i commands= flags= keys= rest
  local globals='${words(globals)}'
  for ((i = 1; i < COMP_CWORD; i++)); do
    step=\${at:+$at }\${COMP_WORDS[i]}
    case $step in
${paths.join('\n')}
    esac
  done
  case $at in
${cases.join('\n')}
  esac
  if [[ $current == -* ]]; then
    COMPREPLY=($(compgen -W "$flags $globals" -- "$current"))
  elif [[ $keys ]]; then
    COMPREPLY=()
    while IFS= read -r rest; do
      COMPREPLY+=("$2$rest")
      if [[ $2$rest == */ ]]; then compopt -o nospace 2>/dev/null; fi
    done < <("\${1/#\\~\\//$HOME/}" __keys --bash="\${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
  else
    COMPREPLY=($(compgen -W "$commands" -- "$current"))
  fi
}
complete -o default -F _${program} ${program}
`
}
