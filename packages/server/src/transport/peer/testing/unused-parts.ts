import assert from 'node:assert/strict'
import { Scheduler, systemClock } from '@etcd-ts/platform'
import type { PeerEndpointsParts } from '../endpoints.ts'

/** Stubs for tests that use neither the lease endpoints nor the snapshot request endpoint. */
export const unusedParts: Pick<
  PeerEndpointsParts,
  | 'leaderLeases'
  | 'clock'
  | 'requestTimeoutMs'
  | 'scheduler'
  | 'memberId'
  | 'snapshots'
  | 'announcedVersion'
  | 'storageVersion'
  | 'selfHealing'
  | 'isInDoubt'
  | 'transport'
> = {
  transport: { activeSinceMs: () => undefined },
  leaderLeases: {
    renew: () => assert.fail('no lease is to be renewed'),
    renewMany: () => assert.fail('no leases are to be renewed'),
    timeToLive: () => assert.fail('no lease is to be asked about'),
  },
  clock: systemClock,
  requestTimeoutMs: 7000,
  scheduler: new Scheduler(systemClock),
  memberId: 1n,
  announcedVersion: '3.6.0',
  storageVersion: { current: '3.5.0' },
  selfHealing: {
    condition: { is: 'serving' },
    repairState: undefined,
    peerReport: () => assert.fail('nobody asks about space'),
  },
  isInDoubt: () => false,
  snapshots: { deliver: () => assert.fail('nobody needs the state') },
}
