import { useEffect, useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { textOf } from '@etcd-ts/api'
import type { KeyChange } from '@etcd-ts/client/web'
import { notify, notifyError } from '../../parts/notices.ts'
import { PlainText } from '../../parts/plain-text.tsx'
import { Progress } from '../../parts/progress.tsx'
import { keysRouteTo } from '../../route/location.ts'
import { addressOf } from '../../route/route.ts'
import { words } from '../../words/words.ts'
import { findChanges, revertFolder } from './folder-state.ts'

const SHOWN_MAX = 200

interface Comparison {
  readonly from: number
  readonly changes: readonly KeyChange[]
  /** False while the comparison is running, which takes a while for a large folder. */
  readonly isDone: boolean
}

/** Shows how a folder changed since a revision, and can revert it to that revision. */
export function FolderChanges({ path, newest }: { readonly path: string; readonly newest: number }): VNode {
  const [from, setFrom] = useState(Math.max(1, newest - 1))
  const [comparison, setComparison] = useState<Comparison | undefined>(undefined)
  const comparing = useRef(new AbortController())
  useEffect(() => () => comparing.current.abort(), [])
  const compare = async (): Promise<void> => {
    comparing.current.abort()
    const { signal } = (comparing.current = new AbortController())
    const show = (changes: readonly KeyChange[], isDone = false): void => {
      if (comparing.current.signal === signal) setComparison({ from, changes, isDone })
    }
    let found: readonly KeyChange[] = []
    show(found)
    try {
      await findChanges(path, from, { limit: SHOWN_MAX, signal }, (changes) => show((found = changes)))
    } finally {
      show(found, true)
    }
  }
  const undo = async (revision: number): Promise<void> => {
    notify({ text: await revertFolder(path, revision) })
    await compare()
  }
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    compare().catch(notifyError)
  }
  return (
    <section class="history" aria-labelledby="folder-changes">
      <h2 id="folder-changes">{words.changesSince}</h2>
      <form class="toolbar" onSubmit={onSubmit}>
        <input
          class="number"
          type="number"
          min={1}
          required
          value={from}
          aria-label={words.revision}
          onInput={({ currentTarget }) => setFrom(currentTarget.valueAsNumber)}
        />
        <button>{words.compare}</button>
      </form>
      {comparison?.isDone === false && (
        <Progress text={words.reading} done={0} total={undefined} onStop={() => comparing.current.abort()} />
      )}
      {comparison?.isDone === true && comparison.changes.length === 0 && (
        <p class="aside">{words.noChanges}</p>
      )}
      {comparison && comparison.changes.length > 0 && (
        <>
          <ol>
            {comparison.changes.map((change) => (
              <ChangedKey key={textOf(change.key)} change={change} from={comparison.from} />
            ))}
          </ol>
          {comparison.changes.length === SHOWN_MAX && <p class="aside">{words.andMore}</p>}
          <p>
            <button type="button" onClick={() => void undo(comparison.from).catch(notifyError)}>
              {words.restoreAll(comparison.from)}
            </button>
          </p>
        </>
      )}
    </section>
  )
}

function ChangedKey({ change, from }: { readonly change: KeyChange; readonly from: number }): VNode {
  const { before, after } = change
  const key = textOf(change.key)
  const type = before === undefined ? 'created' : after === undefined ? 'deleted' : 'changed'
  const address = addressOf(keysRouteTo({ key, revision: type === 'created' ? undefined : from }))
  return (
    <li>
      <a class="change" href={address}>
        <span class={`change-type ${type}`}>{words.changeTypes[type]}</span>
        <PlainText text={key} />
      </a>
    </li>
  )
}
