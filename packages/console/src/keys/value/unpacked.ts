/**
 * Values that hold something packed with gzip: as it is, or as text in base64, alone or within a larger value. Helm keeps its releases
 * so in the secrets of Kubernetes.
 */
import { useEffect, useState } from 'preact/hooks'
import { bytesOf, decodeBase64, joinBytes, textOf } from '@etcd-ts/api'
import { base64 } from '../../commands/base64.ts'
import { formatOf } from './format.ts'
import { withField } from './kubernetes-object.ts'

/** More than that is nothing to look at, and may be made to fill the memory. */
const UNPACKED_MAX = 20_000_000

/** How gzip begins in base64, and how that begins when it is written in base64 once more. */
const IN_BASE64 = /(?:H4sI|SDRzS)[A-Za-z0-9+/]{20,}={0,2}/

/** What is packed in a value. */
export interface Unpacked {
  readonly content: Uint8Array
  /** Makes the value with another content. Undefined where nobody knows what else would have to change with it. */
  readonly pack: ((content: Uint8Array) => Promise<Uint8Array>) | undefined
}

/** @returns undefined when nothing is packed in the value */
export async function unpack(value: Uint8Array): Promise<Unpacked | undefined> {
  if (value[0] === 0x1f && value[1] === 0x8b) {
    const content = await gunzip(value)
    return content && { content, pack: gzip }
  }
  const found = IN_BASE64.exec(new TextDecoder('latin1').decode(value))
  if (found === null) return undefined
  // What is behind it may look like more of it.
  const text = found[0].slice(0, found[0].length & ~3)
  const unpacked = await unpack(decodeBase64(text))
  const { pack } = unpacked ?? {}
  if (unpacked === undefined || pack === undefined) return unpacked
  const replace = replacing(value, found.index, found.index + text.length)
  return {
    ...unpacked,
    pack: replace && (async (content) => replace(bytesOf(base64(await pack(content))))),
  }
}

/** How to put something else in the place of the text from `start` to `end`; undefined where that would break the value. */
function replacing(
  value: Uint8Array,
  start: number,
  end: number,
): ((text: Uint8Array) => Uint8Array) | undefined {
  const isAlone = start === 0 && textOf(value.subarray(end)).trim() === ''
  if (isAlone || formatOf('', value) === 'json')
    return (text) => joinBytes([value.subarray(0, start), text, value.subarray(end)])
  if (withField(value, start, end, value.subarray(start, end)) === undefined) return undefined
  return (text) => withField(value, start, end, text)!
}

async function bytesIn(blob: Blob): Promise<Uint8Array> {
  return new Uint8Array(await blob.arrayBuffer())
}

async function gzip(content: Uint8Array): Promise<Uint8Array> {
  const packed = new Blob([content.slice()]).stream().pipeThrough(new CompressionStream('gzip'))
  return bytesIn(await new Response(packed).blob())
}

/** @returns undefined when it is not gzip after all, or too much */
async function gunzip(value: Uint8Array): Promise<Uint8Array | undefined> {
  const packed = new Blob([value.slice()]).stream()
  const reader = packed.pipeThrough(new DecompressionStream('gzip')).getReader()
  const parts: Uint8Array<ArrayBuffer>[] = []
  let bytes = 0
  try {
    for (;;) {
      const { done, value: part } = await reader.read()
      if (done) return await bytesIn(new Blob(parts))
      parts.push(part)
      bytes += part.length
      if (bytes > UNPACKED_MAX) break
    }
    await reader.cancel()
  } catch {
    // It only begins like gzip.
  }
  return undefined
}

/** What is packed in a value, once that is known. */
export function useUnpacked(value: Uint8Array | undefined): Unpacked | undefined {
  const [result, setResult] = useState<{ readonly of: Uint8Array; readonly is: Unpacked } | undefined>()
  useEffect(() => {
    let isOver = false
    const read = async (): Promise<void> => {
      const is = value && (await unpack(value))
      if (!isOver && value !== undefined && is !== undefined) setResult({ of: value, is })
    }
    void read()
    return () => {
      isOver = true
    }
  }, [value])
  return result?.of === value ? result?.is : undefined
}
