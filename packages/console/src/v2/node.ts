import { useEffect, useState } from 'preact/hooks'
import { bytesOf, textOf } from '@etcd-ts/api'
import { changeV2Commands } from '../commands/v2-commands.ts'
import { Drafts, type Version } from '../keys/value/drafts.ts'
import type { Reading } from '../keys/value/entry.ts'
import { throttled } from '../parts/throttled.ts'
import { keysRouteTo } from '../route/location.ts'
import type { KeysRoute } from '../route/route.ts'
import { words } from '../words/words.ts'
import { readNode, V2Error, type V2Node, v2User, writeNode, v2Target } from './calls.ts'
import { listen } from './node-feed.ts'

export interface V2Version extends Version {
  /** The remaining TTL in seconds, or undefined if the key does not expire. */
  readonly ttl: number | undefined
}

export function v2RouteTo(shown: Pick<KeysRoute, 'folder' | 'key'>): KeysRoute {
  return keysRouteTo({ api: 2, ...shown })
}

/** Reads a key or directory, and reads it again whenever it, an ancestor or a descendant changes. */
export function useNode(path: string): Reading<V2Node | undefined> {
  const [reading, setReading] = useState<Reading<V2Node | undefined>>({ is: 'reading' })
  const user = v2User.value
  useEffect(() => {
    let isStale = false
    const read = throttled(async () => {
      const next = await readIfThere(path).then(
        (entry) => ({ is: 'read', entry }) as const,
        (error: unknown) => ({ is: 'failed', error }) as const,
      )
      if (!isStale) setReading(next)
    })
    read()
    const stop = listen((changed) => {
      if (isWithin(changed, path) || isWithin(path, changed)) read()
    })
    return () => {
      isStale = true
      stop()
    }
  }, [path, user])
  return reading
}

/** Whether `path` equals `other` or is a descendant of it. */
function isWithin(path: string, other: string): boolean {
  const folder = other.endsWith('/') ? other : `${other}/`
  return `${path}/`.startsWith(folder)
}

async function readIfThere(path: string): Promise<V2Node | undefined> {
  try {
    return await readNode(path)
  } catch (error) {
    if (error instanceof V2Error && error.reason === 'notFound') return undefined
    throw error
  }
}

export function versionOf(node: V2Node | undefined): V2Version {
  if (node === undefined) return { value: undefined, revision: 0, ttl: undefined }
  if (node.dir === true) throw new Error(words.v2.isDirectory)
  return { value: bytesOf(node.value ?? ''), revision: node.modifiedIndex, ttl: node.ttl }
}

export const v2Drafts = new Drafts<V2Version>({
  write: async (path, value, base) => {
    try {
      const { modifiedIndex } = await writeNode(path, {
        value: textOf(value),
        // A write without a TTL would make the key permanent.
        ttl: base.revision === 0 ? base.ttl : (await readNode(path)).ttl,
        ...(base.revision === 0 ? { prevExist: false } : { prevIndex: base.revision }),
      })
      return { revision: modifiedIndex }
    } catch (error) {
      if (!(error instanceof V2Error) || !['conflict', 'notFound'].includes(error.reason)) throw error
      return { conflict: versionOf(await readIfThere(path)) }
    }
  },
  commandsFor: (path, value, { revision }) =>
    changeV2Commands(v2Target(), path, typeof value === 'string' ? value : textOf(value), revision),
})
