export const leases = {
  leases: 'Leases',
  leasesAlive: (text: string) => `Leases: ${text}`,
  noLeases:
    'There are no leases. A lease has a TTL that its client keeps renewing. When it expires, the keys attached to it are deleted.',
  leasesAreHidden:
    'Viewing leases, locks and elections requires read permission on all attached keys. The page of a key shows when it expires.',
  leftOf: (left: number, granted: number) => `${left} of ${granted} s left`,
  revokeLease: 'Revoke',
  revokeLeaseTitle: 'Revoke this lease?',
  revokeLeaseEffect: (keys: number) => `${keys} attached ${keys === 1 ? 'key' : 'keys'} will be deleted.`,
  contests: 'Locks and elections',
  noContests:
    'There are no locks or elections. A lock gives one client at a time exclusive access, and an election picks a leader among several clients. Holders and waiters appear here.',
  holder: 'holder',
  waits: (place: number) => `waiting (#${place})`,
  leaseWithId: (id: string) => `lease ${id}`,
  leaseClient: 'Client',
  clientHint: 'The client that last granted or renewed the lease',
  apiServer: 'Kubernetes API server',
  kubernetesLeases: 'Kubernetes Lease objects',
  allKubernetesLeases: 'All Lease objects',
  noHolder: 'No holder',
  renewed: (when: string) => `Renewed ${when}`,
}
