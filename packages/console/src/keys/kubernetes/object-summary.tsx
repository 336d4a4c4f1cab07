import { useMemo } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'
import { ShortText } from '../../parts/short-text.tsx'
import { Time } from '../../parts/time.tsx'
import { words } from '../../words/words.ts'
import { encryptionOf, kubernetesObject } from './object.ts'

const LABELS_SHOWN = 50

/** The metadata of a Kubernetes object. Renders nothing for any other value. */
export function ObjectSummary({ value }: { readonly value: Uint8Array }): VNode | null {
  const object = useMemo(() => kubernetesObject(value), [value])
  const encryption = encryptionOf(value)
  const texts = words.kubernetes
  if (encryption) return <p class="note">{texts.isEncrypted(encryption.provider, encryption.name)}</p>
  if (object === undefined) return null
  const { apiVersion, kind, name, namespace, labels, created, deleted, lease } = object
  return (
    <dl class="object" aria-label={texts.object}>
      <Fact name={texts.kind}>
        <ShortText text={kind} />{' '}
        <span class="aside">
          <ShortText text={apiVersion} />
        </span>
      </Fact>
      <Fact name={words.name}>{name && <ShortText text={name} />}</Fact>
      <Fact name={texts.namespace}>{namespace && <ShortText text={namespace} />}</Fact>
      <Fact name={texts.created}>{created && <Time at={created} />}</Fact>
      <Fact name={texts.deleted}>{deleted && <Time at={deleted} />}</Fact>
      <Fact name={texts.holder}>{lease?.holder && <ShortText text={lease.holder} />}</Fact>
      <Fact name={texts.renewed}>{lease?.renewed && <Time at={lease.renewed} />}</Fact>
      <Fact name={texts.labels}>
        {labels.length > 0 && (
          <ul class="labels">
            {labels.slice(0, LABELS_SHOWN).map(([name, value]) => (
              <li key={name}>
                <ShortText text={`${name}=${value}`} />
              </li>
            ))}
            {labels.length > LABELS_SHOWN && <li>…</li>}
          </ul>
        )}
      </Fact>
    </dl>
  )
}

function Fact({
  name,
  children,
}: {
  readonly name: string
  readonly children: ComponentChildren
}): VNode | null {
  if (!children) return null
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  )
}
