/** Texts about the cluster, its members and their store. */

/** Who decides after a change of the members: see `votesAfter`. */
export interface Votes {
  readonly voters: number
  readonly needed: number
  readonly spare: number
}

const members = (names: readonly string[]): string => new Intl.ListFormat('en').format(names)

export const cluster = {
  // ---- the cluster
  health: {
    asking: 'Asking the cluster …',
    unreachable: {
      title: 'No member answers.',
      advice:
        'Check that the members run and that this machine reaches them. The page tries again by itself.',
    },
    well: (count: number) =>
      count === 1
        ? {
            title: 'The member is healthy.',
            advice: 'It is the only one. A cluster of three goes on when one fails.',
          }
        : { title: `All ${count} members are healthy.`, advice: 'There is nothing to do.' },
    noLeader: ({ reached, needed, voters }: { reached: number; needed: number; voters: number }) => ({
      title: 'No member leads: nothing can be written.',
      advice:
        reached >= needed
          ? 'The members are electing a leader, which takes a few seconds.'
          : `${reached} of ${voters} members can be reached, and it takes ${needed}. Start the others.`,
    }),
    corrupt: (names: readonly string[]) => ({
      title: `The data of ${members(names)} differ from those of the other members.`,
      advice: 'Remove that member, and add it again with an empty data directory.',
    }),
    full: {
      title: 'The store is full: only reading and deleting work.',
      advice:
        'Delete what nobody needs, compact, defragment, and then clear the alarm: etcdctl alarm disarm.',
    },
    away: (names: readonly string[], spare: number) => ({
      title: `${members(names)} ${names.length === 1 ? 'does' : 'do'} not answer.`,
      advice:
        spare > 0
          ? `The cluster goes on, also if ${spare === 1 ? 'another one fails' : `${spare} others fail`}. Start ${names.length === 1 ? 'it' : 'them'} again.`
          : `The cluster goes on, but stops if another one fails. Start ${names.length === 1 ? 'it' : 'them'} again.`,
    }),
    notStarted: (names: readonly string[]) => ({
      title: `The cluster waits for ${members(names)}.`,
      advice: 'This new member has never been there. Start it, or remove it.',
    }),
    nearlyFull: (percent: number) => ({
      title: `The store has taken ${percent}% of its space.`,
      advice:
        'When it is full, nothing can be written. Delete what nobody needs, then compact and defragment.',
    }),
  },
  members: 'Members',
  memberStates: {
    leads: 'leads',
    follows: 'follows',
    learns: 'learns, without a vote',
    notStarted: 'has not started yet',
    away: 'does not answer',
  },
  servesThisPage: 'serves this page',
  space: 'Space',
  spaceOf: (used: string, quota: string) => `${used} of ${quota} are taken.`,
  spaceTaken: (used: string) => `${used} are taken.`,
  spaceFree: (free: string) => `${free} of them are free again after: etcdctl defrag.`,
  revision: 'Revision',
  writesASecond: 'Writes a second',
  readsASecond: 'Reads a second',
  behind: (entries: string) => `${entries} changes behind`,
  newestChanges: 'Newest changes',
  clearAlarm: 'Clear the alarm',
  whatClearingDoes: 'The cluster takes writes again. If the cause is still there, the alarm comes back.',

  // ---- members, and what is done with them
  addMember: 'Add a member',
  add: 'Add',
  peerUrl: 'Address for the other members',
  asLearner: 'As a learner at first: it gets all data, and you give it its vote when it has caught up',
  startMember: 'Now start the new member',
  startMemberHow: 'The cluster waits for it. On its machine, type:',
  noSuchMember: 'The cluster has no such member.',
  joinedSince: 'It has joined since this page was loaded. To see how it is, load the page anew.',
  loadAnew: 'Load anew',
  memberId: 'Id',
  version: 'Version',
  toCatchUp: 'Changes to catch up with',
  clientUrls: 'Addresses for clients',
  peerUrls: 'Addresses for members',
  memberActions: { promote: 'Give it its vote', lead: 'Let it lead', remove: 'Remove' },
  whatMemberActionsDo: {
    promote: 'The learner becomes a full member. It has to have caught up.',
    lead: 'The leader hands over. Writes wait for a moment and are not lost.',
    remove: 'It stops by itself, and its data are of no more use. It can only come back as a new member.',
  },
  votes: ({ voters, needed, spare }: Votes) => {
    const rule = `The cluster then needs ${needed} of ${voters} ${voters === 1 ? 'vote' : 'votes'}.`
    if (spare < 0) return `${rule} Too few members answer: it would stop.`
    return spare === 0
      ? `${rule} It would stop if a member failed.`
      : `${rule} It goes on if ${spare === 1 ? 'one of them fails' : `${spare} of them fail`}.`
  },

  // ---- upkeep
  saveBackup: 'Save a backup',
  readingBackup: 'Reading the backup …',
  backupSaved: (name: string) => `The backup is ${name}.`,
  compact: 'Compact',
  compactTitle: 'Forget the history?',
  whatCompactDoes:
    'Old values up to this revision go, and with them the way back to them. What the keys are now stays.',
  upToRevision: 'Up to revision',
  compacted: (revision: number) => `The history before revision ${revision} is gone.`,
  defragment: 'Defragment',
  defragmentTitle: 'Give free space back to the disk?',
  whatDefragmentDoes:
    'The member that serves this page rewrites its database, and goes on answering meanwhile.',
  defragmented: 'The free space has gone back to the disk.',
  changeTypes: { created: 'created', changed: 'changed', deleted: 'deleted' },
  nothingNew: 'Changes appear here as they happen.',
  stopChanges: 'Stop the list',
  goOnWithChanges: 'Go on with the newest ones',
}
