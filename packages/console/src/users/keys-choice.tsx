import type { VNode } from 'preact'
import { words } from '../words/words.ts'
import type { NamedKeys } from '../access/named-keys.ts'

const kinds = ['prefix', 'one', 'range', 'all'] as const

export function KeysChoice({
  named,
  onChoose,
}: {
  readonly named: NamedKeys
  readonly onChoose: (named: NamedKeys) => void
}): VNode {
  const start = startOf(named)
  return (
    <>
      <label>
        {words.scope}
        <select
          value={named.are}
          onChange={({ currentTarget }) => onChoose(keysFrom(kinds[currentTarget.selectedIndex]!, start))}
        >
          {kinds.map((kind) => (
            <option key={kind} value={kind}>
              {words.kindsOfKeys[kind]}
            </option>
          ))}
        </select>
      </label>
      {named.are !== 'all' && (
        <KeyField
          label={words.keyFields[named.are]}
          value={start}
          isRequired
          onInput={(text) =>
            onChoose(named.are === 'range' ? { ...named, from: text } : { are: named.are, text })
          }
        />
      )}
      {named.are === 'range' && (
        <KeyField
          label={words.endOfRange}
          value={named.to ?? ''}
          onInput={(to) => onChoose({ ...named, to: to === '' ? undefined : to })}
        />
      )}
    </>
  )
}

/** The start key, which is kept when the user switches to another kind. */
function startOf(named: NamedKeys): string {
  if (named.are === 'all') return ''
  return named.are === 'range' ? named.from : named.text
}

function keysFrom(kind: NamedKeys['are'], start: string): NamedKeys {
  if (kind === 'all') return { are: kind }
  return kind === 'range' ? { are: kind, from: start, to: undefined } : { are: kind, text: start }
}

function KeyField({
  label,
  value,
  isRequired = false,
  onInput,
}: {
  readonly label: string
  readonly value: string
  readonly isRequired?: boolean
  readonly onInput: (key: string) => void
}): VNode {
  return (
    <label>
      {label}
      <input
        class="code-input"
        value={value}
        required={isRequired}
        placeholder={isRequired ? '/app/' : undefined}
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        onInput={({ currentTarget }) => onInput(currentTarget.value)}
      />
    </label>
  )
}
