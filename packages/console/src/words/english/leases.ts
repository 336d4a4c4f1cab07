/** Texts about leases, locks and elections. */

export const leases = {
  leases: 'Leases',
  leasesAlive: (text: string) => `Leases: ${text}`,
  noLeases:
    'There are no leases. A lease is a time limit that a program renews for as long as it runs; when it ends, the keys that it has been given are deleted.',
  leasesAreHidden:
    'Leases, locks and elections are shown to users who may read all of their keys. A key that you may read says itself when it ends.',
  leftOf: (left: number, granted: number) => `${left} of ${granted} s left`,
  endLease: 'End',
  endLeaseTitle: 'End this lease?',
  whatEndingDoes: (keys: number) =>
    keys === 1 ? 'One key is deleted with it.' : `${keys} keys are deleted with it.`,
  contests: 'Locks and elections',
  noContests:
    'Nobody holds a lock or leads an election. A lock lets one program at a time do something; an election says which of several leads. The others wait in a queue, which is shown here.',
  hasIt: 'has it',
  waits: (place: number) => `waits, number ${place}`,
}
