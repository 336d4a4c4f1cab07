import { useEffect, useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { textOf } from '@etcd-ts/api'
import { writeFileCommands } from '../../commands/transfer-commands.ts'
import { notify } from '../../parts/notices.ts'
import { PlainText } from '../../parts/plain-text.tsx'
import { Progress } from '../../parts/progress.tsx'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { commandTarget, request } from '../../session/session.ts'
import { count } from '../../words/amounts.ts'
import { failureText } from '../../words/failure.ts'
import { words } from '../../words/words.ts'
import { type Difference, differencesOf, writeFrom } from './differences.ts'
import { PairsFileError } from './pairs-file.ts'

/** At most this many differences are listed, although all are counted. */
const LISTED_MAX = 200

interface Preview {
  readonly revision: number
  readonly pairs: number
  readonly counts: Readonly<Record<Difference['type'], number>>
  readonly listed: readonly Difference[]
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
      setFailure(error instanceof PairsFileError ? words.noPairsFile(error.message) : failureText(error))
    }
    setStep(undefined)
  }
  useEffect(() => {
    void run(async (signal) => {
      const preview = await compare(file, setStep, signal)
      if (preview.pairs === 0 && !signal.aborted) throw new PairsFileError('')
      if (!signal.aborted) setPreview(preview)
    })
    return () => over.current.abort()
  }, [file])
  const write = (): Promise<void> =>
    run(async (signal) => {
      let pairs = 0
      const { revision } = preview!
      const onStep = (more: number): void => setStep((pairs += more))
      const { restored, refused, expired } = await writeFrom(file, { revision, withNewer }, onStep, signal)
      notify({ text: words.fileWritten(restored, count(restored), refused, expired) })
      if (!signal.aborted) onEnd()
    })
  const { counts, listed = [], pairs } = preview ?? {}
  const differing = counts === undefined ? 0 : counts.created + counts.changed + counts.newer
  const writable = counts === undefined ? 0 : differing - (withNewer ? 0 : counts.newer)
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
              <DifferingKey key={textOf(difference.there.key)} difference={difference} />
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
  const { revision } = await request((etcd) => etcd.txn({}))
  const counts = { created: 0, changed: 0, newer: 0 }
  const listed: Difference[] = []
  let pairs = 0
  for await (const { differences, compared } of differencesOf(file, revision)) {
    if (signal.aborted) break
    for (const { type } of differences) counts[type]++
    listed.push(...differences.slice(0, LISTED_MAX - listed.length))
    onStep((pairs += compared))
  }
  return { revision, pairs, counts, listed }
}

const SAMPLE_MAX = 60

function DifferingKey({ difference }: { readonly difference: Difference }): VNode {
  const { type, there, here } = difference
  return (
    <li>
      <span class={`change-type ${type}`}>{words.differenceTypes[type]}</span>
      <PlainText text={textOf(there.key)} />
      <span class="aside">
        {here && (
          <>
            <Sample value={here.value} /> →{' '}
          </>
        )}
        <Sample value={there.value} />
      </span>
    </li>
  )
}

function Sample({ value }: { readonly value: Uint8Array }): VNode {
  const text = textOf(value.subarray(0, SAMPLE_MAX))
  return <PlainText text={value.length > SAMPLE_MAX ? `${text}…` : text || '""'} />
}
