import { hexId } from '@etcd-ts/api'
import { raftStateName } from '@etcd-ts/raft'
import type { RaftLoop } from '../raft/raft-loop.ts'

/** The variables that `/debug/vars` shows. */
export function debugVars(loop: Pick<RaftLoop, 'status'>): Readonly<Record<string, unknown>> {
  const { id, hardState, raftState, applied, leadTransferee, lead } = loop.status()
  return {
    cmdline: process.argv,
    memstats: process.memoryUsage(),
    'raft.status': {
      id: hexId(id),
      term: hardState.term,
      vote: hexId(hardState.vote),
      commit: hardState.commit,
      lead: hexId(lead),
      raftState: raftStateName(raftState),
      applied,
      leadtransferee: hexId(leadTransferee),
    },
  }
}
