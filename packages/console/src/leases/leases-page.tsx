import type { VNode } from 'preact'
import type { LeaseHolder } from '@etcd-ts/client/web'
import { revokeCommands } from '../commands/cluster-commands.ts'
import { etcdctl } from '../commands/command-line.ts'
import { live, mayWrite } from '../feed/live.ts'
import { DialogButton } from '../parts/dialog-button.tsx'
import { EmptyState } from '../parts/empty-state.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { ShortText } from '../parts/short-text.tsx'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { keysRouteTo } from '../route/location.ts'
import { addressOf } from '../route/route.ts'
import { commandTarget, request } from '../session/session.ts'
import { count } from '../words/amounts.ts'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import { LeaseClient, Registration } from './holders.tsx'
import { KubernetesLeases } from './kubernetes-leases.tsx'
import { clients, type Contest, type HeldLease, type Leases, leases } from './leases.ts'

export function LeasesPage(): VNode {
  const { value, error } = leases.use()
  return (
    <main class="cluster">
      <h1 class="unseen">{words.leases}</h1>
      {value === undefined && error !== undefined && (
        <p class="note">{isDenied(error) ? words.leasesAreHidden : failureText(error)}</p>
      )}
      {value === undefined && error === undefined && <p class="aside">{words.reading}</p>}
      {live.value && (value || error !== undefined) && <Panels value={value} />}
    </main>
  )
}

type Clients = ReadonlyMap<bigint, LeaseHolder> | undefined

/** @param value undefined if the leases could not be listed, which does not affect those of Kubernetes */
function Panels({ value }: { readonly value: Leases | undefined }): VNode {
  const { value: known } = clients.use()
  return (
    <div class="columns lease-columns">
      <div>
        {value && (
          <section class="panel" aria-labelledby="contests">
            <h2 id="contests">{words.contests}</h2>
            {value.contests.length === 0 && (
              <EmptyState
                text={words.noContests}
                commands={['lock /jobs/nightly', 'elect /leader node-1'].map((command) => {
                  return etcdctl(commandTarget(), command)
                })}
              />
            )}
            {value.contests.map((contest) => (
              <ContestView key={contest.name} contest={contest} known={known} />
            ))}
          </section>
        )}
        <KubernetesLeases />
      </div>
      {value && (
        <section class="panel" aria-labelledby="leases">
          <h2 id="leases">{words.leasesAlive(count(value.count))}</h2>
          {value.leases.length === 0 && (
            <EmptyState text={words.noLeases} commands={[etcdctl(commandTarget(), 'lease grant 60')]} />
          )}
          <ul class="leases">
            {value.leases.map((lease) => (
              <LeaseView key={lease.id} lease={lease} known={known} />
            ))}
          </ul>
          {value.leases.length < value.count && <p class="aside">{words.andMore}</p>}
        </section>
      )}
    </div>
  )
}

function ContestView({ contest, known }: { readonly contest: Contest; readonly known: Clients }): VNode {
  const { name, contenders } = contest
  return (
    <section class="contest" aria-label={name}>
      <h3>
        <PlainText text={name} />
      </h3>
      <ol>
        {contenders.map(({ key, value, lease, place }) => (
          <li key={key}>
            <span class={`dot ${place === 0 ? 'good' : ''}`} />
            <a href={addressOf(keysRouteTo({ key }))}>
              <ShortText text={value || words.leaseWithId(lease.toString(16))} />
            </a>
            <span class="aside">{place === 0 ? words.holder : words.waits(place)}</span>
            <LeaseClient client={known?.get(lease)} />
          </li>
        ))}
      </ol>
    </section>
  )
}

function LeaseView({ lease, known }: { readonly lease: HeldLease; readonly known: Clients }): VNode {
  const { id, left, granted, keys } = lease
  const isOurs = live.value?.access.isRoot === true || keys.every(mayWrite)
  return (
    <li>
      <div class="lease">
        <span>{words.leftOf(left, granted)}</span>
        <span class="aside">{id.toString(16)}</span>
        {isOurs && (
          <DialogButton text={words.revokeLease}>
            {(onEnd) => <RevokeLease lease={lease} onEnd={onEnd} />}
          </DialogButton>
        )}
      </div>
      <LeaseKeys keys={keys} />
      {keys.length === 1 && <Registration name={keys[0]!} />}
      <LeaseClient client={known?.get(id)} />
    </li>
  )
}

function LeaseKeys({ keys }: Pick<HeldLease, 'keys'>): VNode {
  return (
    <>
      {keys.slice(0, KEYS_SHOWN).map((key) => (
        <a key={key} href={addressOf(keysRouteTo({ key }))}>
          <PlainText text={key} />
        </a>
      ))}
      {keys.length > KEYS_SHOWN && <span class="aside">{words.andMore}</span>}
    </>
  )
}

function RevokeLease({
  lease: { id, keys },
  onEnd,
}: {
  readonly lease: HeldLease
  readonly onEnd: () => void
}): VNode {
  const run = async (): Promise<void> => {
    await request((etcd) => etcd.revoke(id))
    await leases.refresh()
  }
  return (
    <ConfirmDialog
      title={words.revokeLeaseTitle}
      action={words.revokeLease}
      isDestructive
      commands={revokeCommands(commandTarget(), id)}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.revokeLeaseEffect(keys.length)}</p>
      <LeaseKeys keys={keys} />
    </ConfirmDialog>
  )
}

const KEYS_SHOWN = 5

/** Listing leases requires read permission on all attached keys. */
function isDenied(error: unknown): boolean {
  return error instanceof Error && 'reason' in error && error.reason === 'permissionDenied'
}
