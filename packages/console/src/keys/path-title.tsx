import type { VNode } from 'preact'
import { childOf } from '@etcd-ts/client/key-tools'
import { CopyButton } from '../parts/copy-button.tsx'
import { Icon } from '../parts/icon.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { keysRouteTo } from '../route/location.ts'
import { addressOf, type KeysRoute } from '../route/route.ts'
import { words } from '../words/words.ts'

/** The name of a key or folder as breadcrumbs. An empty `path` is the whole keyspace. */
export function PathTitle({ path, api }: { readonly path: string; readonly api?: KeysRoute['api'] }): VNode {
  const folders = foldersOf(path)
  const rest = path.slice(folders.at(-1)?.length ?? 0)
  return (
    <header class="path">
      <a
        class="button quiet icon-only back"
        href={addressOf(keysRouteTo({ api }))}
        aria-label={words.backToKeys}
      >
        <Icon name="back" />
      </a>
      <h1 id="path">
        {folders.map((folder, i) => (
          <a key={folder} href={addressOf(keysRouteTo({ api, folder }))}>
            <PlainText text={folder.slice(folders[i - 1]?.length ?? 0)} />
          </a>
        ))}
        {path === '' ? words.everyKey : <PlainText text={rest} />}
      </h1>
      {path !== '' && <CopyButton text={path} label={words.copyKey} />}
    </header>
  )
}

/** The ancestors of a path, outermost first. */
function foldersOf(path: string): string[] {
  const folders: string[] = []
  for (let folder = ''; ;) {
    const { path: inner, isFolder } = childOf(folder, path)
    if (!isFolder || inner === path) return folders
    folders.push(inner)
    folder = inner
  }
}
