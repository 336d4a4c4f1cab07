import type { VNode } from 'preact'
import { words } from '../../words/words.ts'

export function FormatChoice<Format extends keyof typeof words.formats>({
  formats,
  format,
  onChoose,
}: {
  readonly formats: readonly Format[]
  readonly format: Format
  readonly onChoose: (format: Format) => void
}): VNode {
  return (
    <select
      aria-label={words.format}
      value={format}
      onChange={({ currentTarget }) => onChoose(currentTarget.value as Format)}
    >
      {formats.map((each) => (
        <option key={each} value={each}>
          {words.formats[each]}
        </option>
      ))}
    </select>
  )
}
