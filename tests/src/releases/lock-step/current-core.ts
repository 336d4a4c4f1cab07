import { Raft, RaftLog, emptyConfState } from '@etcd-ts/raft'
import type { NewCore } from './core.ts'

export const currentCore: NewCore = (options, { hardState, snapshot, entries }) => {
  const afterSnapshot = entries.filter(({ index }) => index > (snapshot?.index ?? 0))
  const confState = snapshot?.confState ?? emptyConfState()
  return new Raft(options, { hardState, confState, log: new RaftLog(snapshot, afterSnapshot) })
}
