/** The guided way out of a full store: delete, compact, defragment where that is needed, and clear the alarm. */
import type { ComponentChildren, VNode } from 'preact'
import { defragmentCommands, disarmCommands, statusCommand } from '../../commands/cluster-commands.ts'
import { live } from '../../feed/live.ts'
import { Command } from '../../parts/equivalent-commands.tsx'
import { Icon } from '../../parts/icon.tsx'
import { SteadyHeight } from '../../parts/steady-height.tsx'
import { addressOf } from '../../route/route.ts'
import { commandTarget } from '../../session/session.ts'
import { percent, size } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { ClearAlarm } from '../clear-alarm.tsx'
import { type Cluster, cluster, clusterFailure, readCluster } from '../cluster.ts'
import { findingText } from '../finding-text.ts'
import { isAboutSpace, Title } from '../headline.tsx'
import { Compact, Defragment, targetOf } from '../maintenance.tsx'
import type { MemberView } from '../member-views.ts'
import { Largest, largest } from './largest.tsx'
import { planOf, shareOf, type SpacePlan, type Step } from './plan.ts'
import { PrefixLimits } from './prefix-limits.tsx'
import { SpaceBar, SpaceLegend } from './space-bar.tsx'

export function SpacePage(): VNode {
  const now = cluster.value
  if (now === undefined) return <main class="cluster" />
  const plan = planOf(now.members, now.findings)
  const isRoot = live.value?.access.isRoot
  return (
    <main class="cluster">
      <SteadyHeight>
        <Verdict plan={plan} findings={now.findings} />
      </SteadyHeight>
      <div class="dashboard">
        <div class="side">
          <Members {...plan} />
          <PrefixLimits />
        </div>
        <div class="wide">
          {isRoot === false && <p class="note warn">{words.space.rootOnly}</p>}
          <ol class="steps">
            <DeleteStep plan={plan} />
            <CompactStep plan={plan} isRoot={isRoot === true} />
            <DefragmentStep plan={plan} isRoot={isRoot === true} />
            <AlarmStep plan={plan} isRoot={isRoot === true} />
          </ol>
        </div>
      </div>
    </main>
  )
}

function Verdict({ plan, findings }: { readonly plan: SpacePlan } & Pick<Cluster, 'findings'>): VNode {
  if (clusterFailure.value !== undefined) return <Title tone="bad" {...words.health.unreachable} />
  const finding = findings.find(isAboutSpace)
  if (finding) return <Title tone={finding.kind === 'noSpace' ? 'bad' : 'warn'} {...findingText(finding)} />
  const [fullest] = plan.known
  if (plan.unknown.length > 0 || fullest === undefined)
    return <Title tone="warn" {...words.space.unchecked(labels(plan.unknown))} />
  return <Title tone="good" {...words.space.hasRoom(percent(shareOf(fullest.facts)))} />
}

function Members({ known, unknown, data }: SpacePlan): VNode {
  return (
    <section class="panel" aria-labelledby="members">
      <h2 id="members">{words.members}</h2>
      {known
        .toSorted((a, b) => a.label.localeCompare(b.label))
        .map((member) => (
          <SpaceBar key={member.label} member={member} data={data} isNamed />
        ))}
      <SpaceLegend known={known} data={data} />
      {unknown.map((member) => (
        <Unknown key={member.label} member={member} />
      ))}
    </section>
  )
}

function Unknown({ member }: { readonly member: MemberView }): VNode {
  if (member.state === 'down') return <p>{words.space.isDown(member.label)}</p>
  return (
    <div>
      <p>{words.space.checkYourself(member.label)}</p>
      <Command name="etcdctl" text={statusCommand(targetOf(member))} />
    </div>
  )
}

interface StepProps {
  readonly plan: SpacePlan
  readonly isRoot: boolean
}

function DeleteStep({ plan }: Pick<StepProps, 'plan'>): VNode {
  return (
    <StepPanel step="delete" plan={plan}>
      <p>{words.space.deleteHow}</p>
      <Largest />
      <a
        class={plan.next === 'delete' ? 'button primary' : 'button'}
        href={addressOf({ page: 'keys', folder: '' })}
      >
        {words.space.browse}
      </a>
    </StepPanel>
  )
}

function CompactStep({ plan, isRoot }: StepProps): VNode {
  const historyBytes = plan.data?.historyBytes
  const isClear = !plan.canCompact
  return (
    <StepPanel step="compact" plan={plan}>
      <p>
        {isClear
          ? words.space.noHistory
          : words.space.compactHow(historyBytes === undefined ? undefined : size(historyBytes))}
      </p>
      {isRoot && !isClear && <Compact isPrimary={plan.next === 'compact'} onDone={() => largest.refresh()} />}
    </StepPanel>
  )
}

function DefragmentStep({ plan, isRoot }: StepProps): VNode {
  const { known, unknown, fragmented, next } = plan
  const etcd = known.filter(({ isEtcd }) => isEtcd)
  const isNow = fragmented.length > 0 && next !== 'compact'
  const isLater = !isNow && etcd.length > 0 && (next === 'delete' || next === 'compact')
  const isClear = !isNow && !isLater && unknown.length === 0
  return (
    <StepPanel step="defragment" plan={plan} isClear={isClear}>
      {isClear && <p>{etcd.length === 0 ? words.space.neverFragmented : words.space.notFragmented}</p>}
      {isNow && <p>{words.space.fragmented(labels(fragmented))}</p>}
      {isLater && <p>{words.space.fragmentedLater(labels(etcd))}</p>}
      {isNow && isRoot && <Defragment members={fragmented} isPrimary={next === 'defragment'} />}
      {unknown.map((member) => (
        <div key={member.label}>
          <p>{words.space.defragmentYourself(member.label)}</p>
          <Command name="etcdctl" text={defragmentCommands([targetOf(member)]).etcdctl} />
        </div>
      ))}
    </StepPanel>
  )
}

function AlarmStep({ plan, isRoot }: StepProps): VNode {
  const { alarm, full, unknown } = plan
  const { space: texts } = words
  const content = (): ComponentChildren => {
    if (alarm === 'none') return <p>{texts.noAlarm}</p>
    if (full.length > 0) return <p>{texts.alarmWaits(labels(full), alarm === 'clearsItself')}</p>
    if (unknown.length > 0) {
      return (
        <div>
          <p>{texts.disarmYourself(labels(unknown), alarm === 'clearsItself')}</p>
          <Command name="etcdctl" text={disarmCommands(commandTarget(), []).etcdctl} />
        </div>
      )
    }
    if (alarm === 'clearsItself') return <p>{texts.alarmClears}</p>
    return (
      <>
        <p>{texts.alarmStays}</p>
        {isRoot && <ClearAlarm type="noSpace" isPrimary={plan.next === 'disarm'} check={checkRoom} />}
      </>
    )
  }
  return (
    <StepPanel step="disarm" plan={plan} isClear={alarm === 'none'}>
      {content()}
    </StepPanel>
  )
}

/** The figures on screen may be seconds old. */
async function checkRoom(): Promise<void> {
  await readCluster()
  if (clusterFailure.peek() !== undefined) throw clusterFailure.peek()
  const { members, findings } = cluster.peek()!
  const { full, unknown } = planOf(members, findings)
  if (full.length + unknown.length > 0)
    throw new Error(words.space.alarmWaits(labels([...full, ...unknown]), false))
}

interface StepPanelProps {
  readonly step: Step
  readonly plan: SpacePlan
  /** Whether the step has nothing to do. */
  readonly isClear?: boolean
  readonly children: ComponentChildren
}

function StepPanel({ step, plan, isClear = false, children }: StepPanelProps): VNode {
  const isNext = plan.next === step
  return (
    <li class={isClear ? 'panel clear' : 'panel'} aria-current={isNext ? 'step' : undefined}>
      <span class="step-mark">{isClear && <Icon name="check" />}</span>
      <header>
        <h2>{words.space.steps[step]}</h2>
        {isNext && <span class="next">{words.space.next}</span>}
      </header>
      {children}
    </li>
  )
}

function labels(members: readonly MemberView[]): string[] {
  return members.map(({ label }) => label).toSorted((a, b) => a.localeCompare(b))
}
