import { useEffect } from 'preact/hooks'
import type { VNode } from 'preact'
import { Icon } from '../parts/icon.tsx'
import { notice } from '../parts/notices.ts'
import { words } from '../words/words.ts'

const SHOWN_MS = 10_000

/** Shows the result of the last action. Errors stay until they are dismissed. */
export function NoticeBar(): VNode {
  const now = notice.value
  const end = (): void => {
    notice.value = undefined
  }
  useEffect(() => {
    if (now === undefined || now.isFailure === true) return undefined
    const timer = setTimeout(end, SHOWN_MS)
    return () => clearTimeout(timer)
  }, [now])
  const run = (): void => {
    end()
    now?.action?.run()
  }
  return (
    <div class="notices" role="status">
      {now && (
        <div class={now.isFailure === true ? 'notice bad' : 'notice'}>
          <span>{now.text}</span>
          {now.action && (
            <button type="button" onClick={run}>
              {now.action.text}
            </button>
          )}
          <button type="button" class="quiet icon-only" aria-label={words.close} onClick={end}>
            <Icon name="close" />
          </button>
        </div>
      )}
    </div>
  )
}
