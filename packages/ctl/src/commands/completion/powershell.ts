import type { ScriptOptions, Choice, Choices } from './places.ts'

export function powershellScript(
  { places, globals }: Choices,
  { program, descriptions }: ScriptOptions,
): string {
  const item = ({ word, about }: Choice): string =>
    `,@(${quoted(word)}, ${quoted(descriptions ? about : word)})`
  const list = (choices: readonly Choice[]): string => `@(${choices.map(item).join('; ')})`
  const cases = places.map(({ path, commands, flags, takesKey }) => {
    return `    ${quoted(path)} = @{ commands = ${list(commands)}; flags = ${list(flags)}; takesKey = $${takesKey} }`
  })
  return `# PowerShell completion for ${program}
Register-ArgumentCompleter -Native -CommandName ${program} -ScriptBlock {
  param($wordToComplete, $commandAst, $cursorPosition)
  $places = @{
${cases.join('\n')}
  }
  $globals = ${list(globals)}
  $at = ''
  $words = @()
  foreach ($element in $commandAst.CommandElements | Select-Object -Skip 1) {
    if ($element.Extent.EndOffset -ge $cursorPosition) { break }
    $words += if ($element.Value -is [string]) { $element.Value } else { "$element" }
    $step = "$at $element".Trim()
    if ($places.ContainsKey($step)) { $at = $step }
  }
  if ($places[$at].takesKey -and -not $wordToComplete.StartsWith('-')) {
    $current = $wordToComplete.Trim("'", '"')
    foreach ($key in & $commandAst.GetCommandName() __keys "--current=$current" '--' @words 2>$null) {
      $escaped = [System.Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($key)
      $text = if ($key -match '^[\\w/.:-]+$') { $key } else { "'$escaped'" }
      if ($key) { [System.Management.Automation.CompletionResult]::new($text, $key, 'ParameterValue', $key) }
    }
  }
  $choices = if ($wordToComplete.StartsWith('-')) { $places[$at].flags + $globals } else { $places[$at].commands }
  foreach ($choice in $choices) {
    if ($choice[0].StartsWith($wordToComplete)) {
      [System.Management.Automation.CompletionResult]::new($choice[0], $choice[0], 'ParameterValue', $choice[1])
    }
  }
}
`
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}
