/** The findings of `etcdctl doctor`, or that there are none. */
import type { ComponentChildren, VNode } from 'preact'
import type { Finding } from '@etcd-ts/client/web'
import { remedyCommand } from '../commands/cluster-commands.ts'
import { live } from '../feed/live.ts'
import { Command } from '../parts/equivalent-commands.tsx'
import { addressOf } from '../route/route.ts'
import { commandTarget } from '../session/session.ts'
import { words } from '../words/words.ts'
import { ClearAlarm } from './clear-alarm.tsx'
import { type Cluster, cluster, clusterFailure } from './cluster.ts'
import { type FindingText, findingText, purposeText } from './finding-text.ts'
import { isAtAlias } from './reach.ts'

export const tones = { warning: 'warn', critical: 'bad' } as const

/** The most severe finding as the page's title, and the others below it. */
export function Headline(): VNode {
  const now = cluster.value
  if (clusterFailure.value !== undefined) return <Title tone="bad" {...words.health.unreachable} />
  if (now === undefined) return <Title tone="waiting" title={words.health.connecting} advice="" />
  const [first, ...others] = now.findings
  if (first === undefined && !now.isComplete) return <Title tone="waiting" {...incompleteText(now)} />
  if (first === undefined) return <Title tone="good" {...words.health.healthy(now.members.length)} />
  return (
    <>
      <Title tone={tones[first.severity]} {...findingText(first)}>
        <Remedies finding={first} />
      </Title>
      <Findings findings={others} />
    </>
  )
}

function incompleteText({ members }: Cluster): FindingText {
  const { incomplete, allowOrigin } = words.health
  if (members.every(({ facts }) => facts) || !isAtAlias(members.flatMap(({ clientUrls }) => clientUrls)))
    return incomplete
  const { protocol, hostname, port } = location
  // The flag requires a port.
  const origin = `${protocol}//${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`
  return { ...incomplete, advice: `${incomplete.advice} ${allowOrigin(origin)}` }
}

interface TitleProps extends FindingText {
  readonly tone: 'good' | 'warn' | 'bad' | 'waiting'
  readonly children?: ComponentChildren
}

export function Title({ tone, title, advice, children }: TitleProps): VNode {
  return (
    <div class={`headline ${tone}`}>
      <div role="status">
        <h1>{title}</h1>
        <p>{advice}</p>
      </div>
      {children}
    </div>
  )
}

export function Findings({ findings }: { readonly findings: readonly Finding[] }): VNode | null {
  if (findings.length === 0) return null
  return (
    <ul class="findings" aria-label={words.findings}>
      {findings.map((finding) => {
        const { title, advice } = findingText(finding)
        return (
          <li key={finding.kind} class={`panel ${tones[finding.severity]}`}>
            <h2>{title}</h2>
            <p>{advice}</p>
            <Remedies finding={finding} />
          </li>
        )
      })}
    </ul>
  )
}

function Remedies({ finding }: { readonly finding: Finding }): VNode {
  const commands = finding.remedies.map((remedy) => (
    <div key={`${remedy.endpoint} ${remedy.purpose} ${remedy.args.at(-1)}`}>
      <span class="aside">{purposeText(remedy)}</span>
      <Command name="etcdctl" text={remedyCommand(commandTarget(), remedy)} />
    </div>
  ))
  if (!isAboutSpace(finding)) {
    return (
      <div class="remedies">
        {commands}
        {finding.kind === 'corrupt' && live.value?.access.isRoot === true && <ClearAlarm type="corrupt" />}
      </div>
    )
  }
  return (
    <div class="remedies">
      <a class="button primary" href={addressOf({ page: 'space' })}>
        {words.space.freeUp}
      </a>
      {commands.length > 0 && (
        <details class="same-as">
          <summary>{words.asCommand}</summary>
          {commands}
        </details>
      )}
    </div>
  )
}

export function isAboutSpace({ kind }: Finding): boolean {
  return kind === 'noSpace' || kind === 'fillingUp' || kind === 'prefixFull' || kind === 'prefixFillingUp'
}
