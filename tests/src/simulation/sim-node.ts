import type { Member, Phase, Supervisor } from '@etcd-ts/server'
import type { SimFaults, SimHost, SimProcess } from '@etcd-ts/testkit'
import { type RunningMember, consistentIndexOf } from './running-member.ts'

/** A member as the membership lists it. */
export type ClusterMember = ReturnType<Member['cluster']['members']>[number]

/** A host of a simulated cluster, and the member on it. */
export class Node {
  readonly name: string
  /** Replaced when the member loses its volume. */
  host: SimHost
  process: SimProcess | undefined
  running: RunningMember | undefined
  /** The current fault of its disk. A restart or the cluster's `rejoin` ends it. */
  diskFault: SimFaults | undefined
  supervisor: Pick<Supervisor, 'stop'> | undefined
  phase: Phase['is'] | undefined
  starts = 0
  /** How often it has begun to drain. */
  drains = 0
  /** Whether the member has joined the cluster since it was started. */
  isReady = false
  /** Set once the member has learned of its removal. */
  isRemoved = false
  /** The number of snapshots that it has started to install. */
  snapshotSteps = 0
  /** The error with which it stopped on its own. */
  failure: unknown

  constructor(name: string, host: SimHost) {
    this.name = name
    this.host = host
  }

  get address(): string {
    return `${this.name}:2380`
  }

  get peerUrl(): string {
    return `http://${this.address}`
  }

  get isUp(): boolean {
    return this.process?.isAlive === true
  }

  /** @throws if the member is not running */
  get parts(): Member['parts'] {
    if (this.running === undefined) throw new Error(`${this.name} does not run`)
    return this.running.member.parts
  }

  get loop(): Member['parts']['loop'] {
    return this.parts.loop
  }

  /** Until it restarts, the member sends its database in etcd's format, as it does to etcd. */
  sendBboltSnapshots(): void {
    const { peerReleases } = this.parts
    const releaseOf = peerReleases.releaseOf.bind(peerReleases)
    peerReleases.releaseOf = (id) => {
      const release = releaseOf(id)
      return release && { ...release, acceptsRows: false }
    }
  }

  /** The index of the last entry that the member has applied. */
  get appliedIndex(): number {
    return this.loop.appliedIndex
  }

  /** The index of the last entry that its backend holds durably. */
  get storedIndex(): number {
    return this.process?.look((_, backend) => consistentIndexOf(backend)) ?? 0
  }
}
