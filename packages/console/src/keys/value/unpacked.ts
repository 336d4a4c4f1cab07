/**
 * Finds gzip data in a value: raw or base64-encoded, and possibly embedded in a larger value. Helm stores its
 * releases in Kubernetes secrets this way.
 */
import { useEffect, useState } from 'preact/hooks'
import { bytesOf, decodeBase64, joinBytes, textOf } from '@etcd-ts/api'
import { base64 } from '../../commands/base64.ts'
import { formatOf } from './format.ts'
import { withField } from '../kubernetes/envelope.ts'

/** Limits the decompressed size in bytes, to guard against decompression bombs. */
const UNPACKED_MAX = 20_000_000

/** The gzip magic number in base64, encoded once or twice. */
const IN_BASE64 = /(?:H4sI|SDRzS)[A-Za-z0-9+/]{20,}={0,2}/

export interface Unpacked {
  readonly content: Uint8Array
  /** Rebuilds the value with new content. Undefined if the enclosing format is unknown and could be corrupted. */
  readonly pack: ((content: Uint8Array) => Promise<Uint8Array>) | undefined
}

/** @returns undefined if the value contains no gzip data */
export async function unpack(value: Uint8Array): Promise<Unpacked | undefined> {
  if (value[0] === 0x1f && value[1] === 0x8b) {
    const content = await gunzip(value)
    return content && { content, pack: gzip }
  }
  const found = IN_BASE64.exec(new TextDecoder('latin1').decode(value))
  if (found === null) return undefined
  // Cut to a multiple of four, because the bytes that follow may happen to be base64 characters.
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

/** Returns a function that replaces the bytes `[start, end)`, or undefined if that could corrupt the value. */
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

/** @returns undefined if the data is not valid gzip or exceeds the size limit */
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
    // The data only starts with the gzip magic number.
  }
  return undefined
}

/** Decompresses a value asynchronously. Returns undefined until that is done. */
export function useUnpacked(value: Uint8Array | undefined): Unpacked | undefined {
  const [result, setResult] = useState<{ readonly of: Uint8Array; readonly is: Unpacked } | undefined>()
  useEffect(() => {
    let isStale = false
    const read = async (): Promise<void> => {
      const is = value && (await unpack(value))
      if (!isStale && value !== undefined && is !== undefined) setResult({ of: value, is })
    }
    void read()
    return () => {
      isStale = true
    }
  }, [value])
  return result?.of === value ? result?.is : undefined
}
