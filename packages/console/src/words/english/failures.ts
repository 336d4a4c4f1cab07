/** Error messages, by the `reason` of an EtcdError. */

export const failures = {
  unavailable: 'The cluster is unreachable. Try again shortly.',
  contextDeadlineExceeded: 'The request timed out.',
  noLeader: 'The cluster has no leader and cannot accept writes.',
  permissionDenied: 'Permission denied.',
  compacted: 'This revision has been compacted.',
  futureRevision: 'This revision does not exist yet.',
  noSpace: 'The storage quota is exceeded. Free up space on the Cluster page.',
  prefixQuotaExceeded:
    'The write does not fit into the limit of its prefix, and was not applied. Free up space on the Cluster page, or raise the limit in --quota-prefix-bytes.',
  requestTooLarge: "The request exceeds the cluster's size limit.",
  learnerNotReady: 'The learner has not caught up yet. Try again shortly.',
  tooManyLearners: 'The cluster has the maximum number of learners. Promote or remove one first.',
  peerUrlExist: 'A member with this peer URL already exists.',
  memberNotEnoughStarted: 'This change would break the quorum. Start the other members first.',
  unhealthy: 'The members have not been connected for long enough. Try again in a few seconds.',
  memberNotFound: 'The member no longer exists.',
  userNotFound: 'User not found.',
  userAlreadyExist: 'The user already exists.',
  roleNotFound: 'Role not found.',
  roleAlreadyExist: 'The role already exists.',
  roleNotGranted: 'The user no longer has this role.',
  permissionNotGranted: 'The role no longer has this permission.',
  invalidAuthManagement: 'While authentication is enabled, the root user must exist and keep the root role.',
}
