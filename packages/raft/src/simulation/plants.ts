/** Driver bugs that can be injected, to verify that the simulation detects them. */
export type Plant =
  /** Storage acknowledges before it has synced. */
  | 'ackBeforeSync'
  /** One sync in fifty does nothing. */
  | 'syncSkipped'
  /** The vote is left out of the hard state on disk. */
  | 'voteNotPersisted'
  /** Leaders confirm reads in the name of their followers, without waiting for a response. */
  | 'readWithoutQuorum'
  /** A response to any heartbeat confirms the newest read. */
  | 'wrongReadConfirmed'
  /** Heartbeats carry the reader's context, so responses to one round confirm a later one with the same context. */
  | 'readContextReused'
  /** Snapshots carry the configuration of the previous snapshot. */
  | 'configNotStored'

export const plants: readonly Plant[] = [
  'ackBeforeSync',
  'syncSkipped',
  'voteNotPersisted',
  'readWithoutQuorum',
  'wrongReadConfirmed',
  'readContextReused',
  'configNotStored',
]
