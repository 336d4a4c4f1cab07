import type { DatabaseExport, ExportFormat } from './backend.ts'
import { encodeBbolt, measureBbolt, sizeOf } from './bbolt/encode.ts'
import { BackendError } from './error.ts'
import type { StoreReader, StoreSnapshot } from './row-store.ts'
import { encodeRows } from './row-stream.ts'

export interface Encoding {
  readonly sizeBytes: number | undefined
  /** Each is encoded on demand, and belongs to the caller. */
  readonly chunks: Generator<Uint8Array>
}

/**
 * Does what must precede the first chunk of an export, and yields regularly meanwhile.
 *
 * @param spare a pool of consumed chunks to reuse
 */
export function* prepareEncoding(
  view: StoreReader,
  format: ExportFormat,
  spare: ArrayBuffer[] = [],
): Generator<void, Encoding> {
  if (format === 'rows') return { sizeBytes: undefined, chunks: encodeRows(view, spare) }
  const layout = yield* measureBbolt(view)
  return { sizeBytes: sizeOf(layout), chunks: encodeBbolt(view, layout, spare) }
}

/** Exports a snapshot on the calling thread. */
export function exportSnapshot(view: StoreSnapshot, format: ExportFormat): DatabaseExport {
  const preparing = prepareEncoding(view, format)
  let step = preparing.next()
  while (step.done !== true) step = preparing.next()
  const { sizeBytes, chunks } = step.value
  let state: 'new' | 'read' | 'closed' = 'new'
  const close = (): void => {
    if (state === 'closed') return
    state = 'closed'
    view.close()
  }
  return {
    format,
    sizeBytes,
    async *chunks() {
      if (state === 'read') throw new Error('the chunks of an export can be read once')
      try {
        for (;;) {
          // The export may have been closed while this generator was suspended.
          if ((state as string) === 'closed') throw new BackendError('closed', 'the export was closed')
          state = 'read'
          const { done, value } = chunks.next()
          if (done === true) return
          yield value
        }
      } finally {
        close()
      }
    },
    close,
  }
}
