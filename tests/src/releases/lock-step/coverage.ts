/** What the seeds must reach, or their agreement would prove little. */
const expected = [
  'MsgApp, MsgAppResp, MsgAppResp rejection, MsgProp, MsgSnap',
  'MsgHeartbeat, MsgHeartbeat with context, MsgHeartbeatResp, MsgHeartbeatResp with context',
  'MsgPreVote, MsgPreVote with context, MsgPreVote with timeout, MsgPreVoteResp, MsgPreVoteResp rejection',
  'MsgVote, MsgVote with context, MsgVoteResp, MsgVoteResp rejection',
  'MsgTransferLeader, MsgTimeoutNow, MsgTimeoutNow with timeout, step down',
  'MsgReadIndex, MsgReadIndexResp, confirmation, read on a leader, read on a follower, read on a learner',
  'accepted proposal on a leader, dropped proposal on a leader',
  'accepted proposal on a follower, dropped proposal on a follower',
  'voter change, learner change, promote change, update change, rejected change',
  'remove change, remove leader change',
  'compaction, installed snapshot, overwrite, lost write, torn write, lost entries',
].flatMap((line) => line.split(', '))

export class Coverage {
  readonly counts = new Map(expected.map((name) => [name, 0]))

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1)
  }

  get unreached(): string[] {
    return expected.filter((name) => this.counts.get(name) === 0)
  }
}
