import type { ScriptOptions, Choice, Choices } from './places.ts'

export function zshScript({ places, globals }: Choices, { program, descriptions }: ScriptOptions): string {
  const items = (choices: readonly Choice[]): string =>
    choices.map(({ word, about }) => quoted(descriptions ? `${word}:${about}` : word)).join(' ')
  const paths = places.slice(1).map(({ path }) => `      '${path}') at=$step ;;`)
  const cases = places.map(({ path, commands, flags, takesKey }) => {
    return `    '${path}')
      commands=(${items(commands)})
      flags+=(${items(flags)})${takesKey ? ' takes_key=1' : ''}
      ;;`
  })
  return `#compdef ${program}
_${program}() {
  local at= takes_key= step word
  local -a commands flags keys
  flags=(${items(globals)})
  for word in "\${(@)words[2,CURRENT-1]}"; do
    step=\${at:+$at }$word
    case $step in
${paths.join('\n')}
    esac
  done
  case $at in
${cases.join('\n')}
  esac
  if [[ $words[CURRENT] == -* ]]; then
    _describe flag flags
  elif (( $#commands )); then
    _describe command commands
  elif [[ -n $takes_key ]]; then
    word=$compstate[quote]$PREFIX$compstate[quote]
    keys=(\${(f)"$(\${~words[1]} __keys --current="\${(Q)word}" -- "\${(@Q)words[2,CURRENT-1]}" 2>/dev/null)"})
    compadd -S '' -- \${(M)keys:#*/}
    compadd -- \${keys:#*/}
    (( $#keys )) || _default
  else
    _default
  fi
}
if [[ $funcstack[1] == _${program} ]]; then
  _${program} "$@"
else
  compdef _${program} ${program}
fi
`
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}
