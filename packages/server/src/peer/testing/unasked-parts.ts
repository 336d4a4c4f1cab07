import assert from 'node:assert/strict'
import { systemClock } from '@etcd-ts/platform'
import type { PeerEndpointsParts } from '../endpoints.ts'

/** For endpoints that are asked neither about leases nor for the state. */
export const unaskedParts: Pick<PeerEndpointsParts, 'leaderLeases' | 'clock' | 'memberId' | 'snapshots'> = {
  leaderLeases: {
    renew: () => assert.fail('no lease is to be renewed'),
    renewMany: () => assert.fail('no leases are to be renewed'),
    timeToLive: () => assert.fail('no lease is to be asked about'),
  },
  clock: systemClock,
  memberId: 1n,
  snapshots: { deliver: () => assert.fail('nobody needs the state') },
}
