const members = (names: readonly string[]): string => new Intl.ListFormat('en').format(names)

export const cluster = {
  // ---- health
  health: {
    connecting: 'Connecting to the cluster…',
    unreachable: {
      title: 'The cluster is unreachable.',
      advice:
        'Check that the members are running and reachable from this machine. The page retries automatically.',
    },
    healthy: (count: number) =>
      count === 1
        ? {
            title: 'The member is healthy.',
            advice: 'This is a single-member cluster. Three members would tolerate one failure.',
          }
        : { title: `All ${count} members are healthy.`, advice: 'No action is needed.' },
    noLeader: ({ reached, needed, voters }: { reached: number; needed: number; voters: number }) => ({
      title: 'The cluster has no leader and cannot accept writes.',
      advice:
        reached >= needed
          ? 'A leader election is in progress. This takes a few seconds.'
          : `${reached} of ${voters} members are reachable, but a quorum needs ${needed}. Start the others.`,
    }),
    corrupt: (names: readonly string[]) => ({
      title: `Data corruption detected on ${members(names)}.`,
      advice:
        'Its data differs from that of the other members. Clear the alarm, and it fetches the correct data. If it or all the others run etcd, replace it instead.',
    }),
    full: {
      title: 'The storage quota is exceeded: only reads and deletes are allowed.',
      advice: 'Delete unused keys, compact, defragment, and then clear the alarm: etcdctl alarm disarm.',
    },
    down: (names: readonly string[], spare: number) => {
      const [is, it] = names.length === 1 ? ['is', 'it'] : ['are', 'them']
      const tolerance =
        spare > 0
          ? `and can tolerate ${spare} more ${spare === 1 ? 'failure' : 'failures'}`
          : 'but will lose its quorum if another member fails'
      return {
        title: `${members(names)} ${is} unreachable.`,
        advice: `The cluster is still available ${tolerance}. Restart ${it}.`,
      }
    },
    notStarted: (names: readonly string[]) => ({
      title: `Waiting for ${members(names)} to join.`,
      advice: 'This member was added but has never started. Start it or remove it.',
    }),
    nearlyFull: (percent: number) => ({
      title: `The database uses ${percent}% of its quota.`,
      advice:
        'Writes are rejected once the quota is reached. Delete unused keys, then compact and defragment.',
    }),
  },
  members: 'Members',
  memberStates: {
    leader: 'Leader',
    follower: 'Follower',
    learner: 'Learner (non-voting)',
    notStarted: 'Not started',
    down: 'Unreachable',
  },
  servesThisPage: 'serving this page',
  storage: 'Storage',
  usedOfQuota: (used: string, quota: string) => `${used} of ${quota} used.`,
  storageUsed: (used: string) => `${used} used.`,
  reclaimable: (free: string) => `${free} can be reclaimed with etcdctl defrag.`,
  revision: 'Revision',
  writesPerSecond: 'Writes/s',
  readsPerSecond: 'Reads/s',
  behind: (entries: string) => `${entries} entries behind`,
  recentChanges: 'Recent changes',
  clearAlarm: 'Clear alarm',
  clearAlarmEffect:
    'The cluster will accept writes again. If the cause persists, the alarm will be raised again.',

  // ---- membership
  addMember: 'Add member',
  add: 'Add',
  peerUrl: 'Peer URL',
  asLearner: 'Add as a learner, and promote it once it has caught up',
  startMember: 'Start the new member',
  startMemberHow: 'The cluster is waiting for it to join. Run this on its host:',
  noSuchMember: 'Member not found.',
  joinedSince: 'This member joined after the page was loaded. Reload to see its status.',
  reload: 'Reload',
  memberId: 'ID',
  version: 'Version',
  lag: 'Lag (log entries)',
  clientUrls: 'Client URLs',
  peerUrls: 'Peer URLs',
  memberActions: { promote: 'Promote', lead: 'Make leader', remove: 'Remove' },
  memberActionEffects: {
    promote: 'The learner becomes a voting member. It must have caught up with the leader.',
    lead: 'Leadership is transferred to this member. Writes pause briefly, and none are lost.',
    remove: 'The member shuts down, and its data cannot be reused. It can rejoin only as a new member.',
  },
  quorum: ({ voters, needed, spare }: { voters: number; needed: number; spare: number }) => {
    const rule = `The quorum will be ${needed} of ${voters} voting ${voters === 1 ? 'member' : 'members'}.`
    if (spare < 0) return `${rule} Too few are reachable, so the cluster would become unavailable.`
    return spare === 0
      ? `${rule} The cluster will not tolerate any failure.`
      : `${rule} The cluster will tolerate ${spare} ${spare === 1 ? 'failure' : 'failures'}.`
  },

  // ---- maintenance
  downloadSnapshot: 'Download snapshot',
  downloadingSnapshot: 'Downloading snapshot…',
  snapshotSaved: (name: string) => `Snapshot saved as ${name}.`,
  compact: 'Compact',
  compactTitle: 'Compact the history?',
  compactEffect:
    'Old versions before this revision are discarded and cannot be restored. Current values are not affected.',
  upToRevision: 'Up to revision',
  compacted: (revision: number) => `History compacted up to revision ${revision}.`,
  defragment: 'Defragment',
  defragmentTitle: 'Defragment the database?',
  defragmentEffect:
    'The member serving this page rewrites its database to reclaim disk space. It keeps serving requests.',
  defragmented: 'Defragmentation finished.',
  changeTypes: { created: 'created', changed: 'updated', deleted: 'deleted' },
  nothingNew: 'Changes appear here as they happen.',
  pauseUpdates: 'Pause updates',
  resumeUpdates: 'Resume updates',
}
