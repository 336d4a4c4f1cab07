import { useEffect, useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { textOf } from '@etcd-ts/api'
import {
  applyImport,
  type Change,
  checkFile,
  FileError,
  type Plan,
  planRevision,
  type PreviewedChange,
  previewImport,
  WriteError,
} from '@etcd-ts/client/key-tools'
import { writeFileCommands } from '../../commands/transfer-commands.ts'
import { notify } from '../../parts/notices.ts'
import { PlainText } from '../../parts/plain-text.tsx'
import { Progress } from '../../parts/progress.tsx'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { commandTarget } from '../../session/session.ts'
import { count } from '../../words/amounts.ts'
import { failureText } from '../../words/failure.ts'
import { words } from '../../words/words.ts'
import { target } from '../target.ts'

/** At most this many differences are listed, although all are counted. */
const LISTED_MAX = 200

type Kind = keyof typeof words.differenceTypes

interface Preview {
  readonly plan: Plan
  readonly counts: Readonly<Record<Kind, number>>
  readonly listed: readonly PreviewedChange[]
  /** How many of the keys to create were deleted after the export. */
  readonly deleted: number
}

export function FilePreview({ file, onEnd }: { readonly file: File; readonly onEnd: () => void }): VNode {
  const [preview, setPreview] = useState<Preview | undefined>(undefined)
  const [step, setStep] = useState<number | undefined>(0)
  const [withNewer, setWithNewer] = useState(false)
  const [failure, setFailure] = useState('')
  const over = useRef(new AbortController())
  const run = async (work: (signal: AbortSignal) => Promise<void>): Promise<void> => {
    const { signal } = (over.current = new AbortController())
    setFailure('')
    setStep(0)
    try {
      await work(signal)
    } catch (error) {
      if (error !== signal.reason) setFailure(importFailureText(error))
    }
    setStep(undefined)
  }
  useEffect(() => {
    void run(async (signal) => setPreview(await compare(file, setStep, signal)))
    return () => over.current.abort()
  }, [file])
  const write = (): Promise<void> =>
    run(async (signal) => {
      const settled = { created: 0, changed: 0, deleted: 0, expired: 0, conflict: 0, denied: 0, tooLarge: 0 }
      try {
        await applyImport(preview!.plan, {
          withNewer,
          signal,
          onKeys: setStep,
          onSettled: (_, result) => settled[result]++,
        })
      } finally {
        const written = settled.created + settled.changed
        const { conflict, expired, denied, tooLarge } = settled
        notify({ text: words.fileWritten(written, count(written), conflict, expired, denied, tooLarge) })
      }
      onEnd()
    })
  const { counts, listed = [], deleted = 0, plan } = preview ?? {}
  const pairs = plan?.file.count
  const differing =
    counts === undefined ? 0 : counts.created + counts.changed + counts.newer + counts.expired + counts.denied
  const writable = counts === undefined ? 0 : counts.created + counts.changed + (withNewer ? counts.newer : 0)
  return (
    <div class="file-preview">
      <h3>
        <PlainText text={file.name} />
      </h3>
      {failure !== '' && (
        <p class="failure" role="alert">
          {failure}
        </p>
      )}
      {step !== undefined && (
        <Progress
          text={words.stepsDone(count(step), pairs === undefined ? undefined : count(pairs))}
          done={step}
          total={pairs}
          onStop={() => over.current.abort()}
        />
      )}
      {counts && (
        <>
          <p role="status">
            {differing === 0
              ? words.fileIsSame
              : words.fileWould(count(counts.created), count(counts.changed), count(pairs! - differing))}
          </p>
          {deleted > 0 && <p class="note warn">{words.recreatesDeleted(deleted, count(deleted))}</p>}
          {counts.newer > 0 && (
            <label class="check note warn">
              <input
                type="checkbox"
                checked={withNewer}
                onChange={({ currentTarget }) => setWithNewer(currentTarget.checked)}
              />
              {words.replaceNewer(counts.newer, count(counts.newer))}
            </label>
          )}
          <ul class="differences">
            {listed.map((difference) => (
              <DifferingKey key={textOf(difference.key)} difference={difference} />
            ))}
          </ul>
          {differing > listed.length && <p class="aside">{words.andMore}</p>}
          <EquivalentCommands commands={writeFileCommands(commandTarget(), file.name)} />
        </>
      )}
      <div class="actions">
        <button type="button" onClick={onEnd}>
          {words.cancel}
        </button>
        {writable > 0 && (
          <button type="button" class="primary" disabled={step !== undefined} onClick={() => void write()}>
            {words.writeKeys(writable, count(writable))}
          </button>
        )}
      </div>
    </div>
  )
}

/** @param onStep called with the number of pairs compared so far */
async function compare(file: File, onStep: (pairs: number) => void, signal: AbortSignal): Promise<Preview> {
  const onKeys = (done: number): void => {
    signal.throwIfAborted()
    onStep(done)
  }
  const checked = await checkFile(() => chunksOf(file), onKeys)
  const plan = { target, file: checked, revision: await planRevision(target, checked), prunes: false }
  const counts = { created: 0, changed: 0, newer: 0, expired: 0, denied: 0 }
  const listed: PreviewedChange[] = []
  let deleted = 0
  for await (const { changes, done } of previewImport(plan)) {
    for (const change of changes) counts[kindOf(change)]++
    deleted += changes.filter(({ wasDeleted }) => wasDeleted === 'certainly').length
    listed.push(...changes.slice(0, LISTED_MAX - listed.length))
    onKeys(done)
  }
  return { plan, counts, listed, deleted }
}

const CHUNK_BYTES = 256 * 1024

async function* chunksOf(file: Blob): AsyncGenerator<Uint8Array, void, undefined> {
  for (let at = 0; at < file.size; at += CHUNK_BYTES)
    yield new Uint8Array(await file.slice(at, at + CHUNK_BYTES).arrayBuffer())
}

/** The console does not prune, so there are no deletions. */
function kindOf({ type, isNewer }: Change): Kind {
  return isNewer ? 'newer' : (type as Kind)
}

function importFailureText(error: unknown): string {
  if (error instanceof FileError) return words.invalidFile(error.message)
  if (!(error instanceof WriteError)) return failureText(error)
  const { cause, edits } = error as WriteError<Change>
  return `${words.importStopped(edits[0]!.wanted!.line, cause.outcome === 'unknown' ? edits.length : 0)} ${failureText(cause)}`
}

const SAMPLE_MAX = 60

function DifferingKey({ difference }: { readonly difference: PreviewedChange }): VNode {
  const { key, wanted, stored, wasDeleted } = difference
  const type = kindOf(difference)
  return (
    <li>
      <span class={`change-type ${type}`}>{words.differenceTypes[type]}</span>
      <PlainText text={textOf(key)} />
      <span class="aside">
        {stored && (
          <>
            <Sample value={stored.value} lease={stored.lease} /> →{' '}
          </>
        )}
        <Sample value={wanted!.value} lease={wanted!.lease} />
        {wasDeleted && ` (${words.wasDeleted[wasDeleted]})`}
      </span>
    </li>
  )
}

function Sample({ value, lease }: { readonly value: Uint8Array; readonly lease: bigint }): VNode {
  const text = textOf(value.subarray(0, SAMPLE_MAX))
  return (
    <>
      <PlainText text={value.length > SAMPLE_MAX ? `${text}…` : text || '""'} />
      {lease !== 0n && ` (${words.leaseWithId(lease.toString(16))})`}
    </>
  )
}
