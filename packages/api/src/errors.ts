/** gRPC status codes, by the names that etcd's documents give them. */
const code = {
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const

/** An error as a client sees it: the gRPC status code and message. */
export interface ErrorRow {
  readonly code: number
  readonly text: string
  /** `failed` if a write that ends with this error has had no effect, and never will. */
  readonly outcome: 'failed' | 'unknown'
}

const rejection = (code: number, text: string): ErrorRow => ({ code, text, outcome: 'failed' })
const inDoubt = (code: number, text: string): ErrorRow => ({ code, text, outcome: 'unknown' })

/**
 * Every error that etcd 3.5 returns to a v3 client, by reason.
 *
 * Clients identify errors by their text, so each text has one row. The code is the one on the wire: two of etcd's
 * declared codes (`memberNotEnoughStarted`, `tooManyRequests`) are never sent, and three differ from those of 3.6
 * (`clusterVersionUnavailable`, `notCapable`, `notSupportedForLearner`).
 */
export const errorTable = {
  // Keys and transactions
  emptyKey: rejection(code.invalidArgument, 'etcdserver: key is not provided'),
  keyNotFound: rejection(code.invalidArgument, 'etcdserver: key not found'),
  valueProvided: rejection(code.invalidArgument, 'etcdserver: value is provided'),
  leaseProvided: rejection(code.invalidArgument, 'etcdserver: lease is provided'),
  tooManyOps: rejection(code.invalidArgument, 'etcdserver: too many operations in txn request'),
  duplicateKey: rejection(code.invalidArgument, 'etcdserver: duplicate key given in txn request'),
  invalidSortOption: rejection(code.invalidArgument, 'etcdserver: invalid sort option'),
  compacted: rejection(code.outOfRange, 'etcdserver: mvcc: required revision has been compacted'),
  futureRevision: rejection(code.outOfRange, 'etcdserver: mvcc: required revision is a future revision'),
  // A member may raise the alarm after it has applied the write.
  noSpace: inDoubt(code.resourceExhausted, 'etcdserver: mvcc: database space exceeded'),
  watchCanceled: inDoubt(code.canceled, 'etcdserver: watch canceled'),

  // Leases
  leaseNotFound: rejection(code.notFound, 'etcdserver: requested lease not found'),
  leaseExist: rejection(code.failedPrecondition, 'etcdserver: lease already exists'),
  leaseTtlTooLarge: rejection(code.outOfRange, 'etcdserver: too large lease TTL'),
  notPrimaryLessor: inDoubt(code.unknown, 'not a primary lessor'),

  // Members
  memberExist: rejection(code.failedPrecondition, 'etcdserver: member ID already exist'),
  peerUrlExist: rejection(code.failedPrecondition, 'etcdserver: Peer URLs already exists'),
  memberNotEnoughStarted: rejection(
    code.unknown,
    'etcdserver: re-configuration failed due to not enough started members',
  ),
  memberBadUrls: rejection(code.invalidArgument, 'etcdserver: given member URLs are invalid'),
  memberNotFound: rejection(code.notFound, 'etcdserver: member not found'),
  memberNotLearner: rejection(code.failedPrecondition, 'etcdserver: can only promote a learner member'),
  learnerNotReady: rejection(
    code.failedPrecondition,
    'etcdserver: can only promote a learner member which is in sync with leader',
  ),
  tooManyLearners: rejection(code.failedPrecondition, 'etcdserver: too many learner members in cluster'),
  notSupportedForLearner: rejection(code.unavailable, 'etcdserver: rpc not supported for learner'),
  badLeaderTransferee: rejection(code.failedPrecondition, 'etcdserver: bad leader transferee'),
  timeoutLeaderTransfer: inDoubt(
    code.unknown,
    'etcdserver: request timed out, leader transfer took too long',
  ),

  // The state of the cluster or of the responding member
  noLeader: rejection(code.unavailable, 'etcdserver: no leader'),
  notLeader: rejection(code.failedPrecondition, 'etcdserver: not leader'),
  leaderChanged: inDoubt(code.unavailable, 'etcdserver: leader changed'),
  notCapable: rejection(code.unavailable, 'etcdserver: not capable'),
  stopped: inDoubt(code.unavailable, 'etcdserver: server stopped'),
  unhealthy: rejection(code.unavailable, 'etcdserver: unhealthy cluster'),
  corrupt: rejection(code.dataLoss, 'etcdserver: corrupt cluster'),
  clusterIdMismatch: rejection(code.failedPrecondition, 'etcdserver: cluster ID mismatch'),
  invalidClientApiVersion: rejection(code.invalidArgument, 'etcdserver: invalid client api version'),

  // Rejected, timed-out and canceled requests
  requestTooLarge: rejection(code.invalidArgument, 'etcdserver: request is too large'),
  tooManyRequests: rejection(code.unknown, 'etcdserver: too many requests'),
  proposalDropped: rejection(code.unknown, 'raft proposal dropped'),
  timeout: inDoubt(code.unavailable, 'etcdserver: request timed out'),
  timeoutDueToLeaderFail: inDoubt(
    code.unavailable,
    'etcdserver: request timed out, possibly due to previous leader failure',
  ),
  timeoutDueToConnectionLost: inDoubt(
    code.unavailable,
    'etcdserver: request timed out, possibly due to connection lost',
  ),
  timeoutWaitAppliedIndex: inDoubt(
    code.unavailable,
    'etcdserver: request timed out, waiting for the applied index took too long',
  ),
  requestCancelled: inDoubt(code.unknown, 'etcdserver: request cancelled'),
  canceled: inDoubt(code.canceled, 'etcdserver: request canceled'),
  deadlineExceeded: inDoubt(code.deadlineExceeded, 'etcdserver: context deadline exceeded'),
  contextCanceled: inDoubt(code.canceled, 'context canceled'),
  contextDeadlineExceeded: inDoubt(code.deadlineExceeded, 'context deadline exceeded'),

  // Downgrade
  downgradeInProcess: rejection(
    code.failedPrecondition,
    'etcdserver: cluster has a downgrade job in progress',
  ),
  noInflightDowngrade: rejection(code.failedPrecondition, 'etcdserver: no inflight downgrade job'),
  invalidDowngradeTargetVersion: rejection(
    code.invalidArgument,
    'etcdserver: invalid downgrade target version',
  ),
  wrongDowngradeVersionFormat: rejection(
    code.invalidArgument,
    'etcdserver: wrong downgrade target version format',
  ),
  clusterVersionUnavailable: inDoubt(
    code.unavailable,
    'etcdserver: cluster version not found during downgrade',
  ),
  unknownMethod: rejection(code.unknown, 'etcdserver: unknown method'),

  // Authentication and permissions
  authNotEnabled: rejection(code.failedPrecondition, 'etcdserver: authentication is not enabled'),
  authFailed: rejection(
    code.invalidArgument,
    'etcdserver: authentication failed, invalid user ID or password',
  ),
  authOldRevision: rejection(code.invalidArgument, 'etcdserver: revision of auth store is old'),
  invalidAuthToken: rejection(code.unauthenticated, 'etcdserver: invalid auth token'),
  invalidAuthManagement: rejection(code.invalidArgument, 'etcdserver: invalid auth management'),
  permissionDenied: rejection(code.permissionDenied, 'etcdserver: permission denied'),
  permissionNotGiven: rejection(code.invalidArgument, 'etcdserver: permission not given'),
  permissionNotGranted: rejection(
    code.failedPrecondition,
    'etcdserver: permission is not granted to the role',
  ),
  rootUserNotExist: rejection(code.failedPrecondition, 'etcdserver: root user does not exist'),
  rootRoleNotExist: rejection(code.failedPrecondition, 'etcdserver: root user does not have root role'),
  userEmpty: rejection(code.invalidArgument, 'etcdserver: user name is empty'),
  userNotFound: rejection(code.failedPrecondition, 'etcdserver: user name not found'),
  userAlreadyExist: rejection(code.failedPrecondition, 'etcdserver: user name already exists'),
  roleEmpty: rejection(code.invalidArgument, 'etcdserver: role name is empty'),
  roleNotFound: rejection(code.failedPrecondition, 'etcdserver: role name not found'),
  roleAlreadyExist: rejection(code.failedPrecondition, 'etcdserver: role name already exists'),
  roleNotGranted: rejection(code.failedPrecondition, 'etcdserver: role is not granted to the user'),

  // The variants that Defragment, Snapshot, Hash and HashKV return before etcd 3.6, and one of Authenticate
  adminUserEmpty: rejection(code.unknown, 'auth: user name is empty'),
  adminUserNotFound: rejection(code.unknown, 'auth: user not found'),
  adminInvalidToken: rejection(code.unknown, 'auth: invalid auth token'),
  adminPermissionDenied: rejection(code.unknown, 'auth: permission denied'),
  passwordForNoPasswordUser: rejection(
    code.unknown,
    'auth: authentication failed, password was given for no password user',
  ),

  // Lock and election
  sessionExpired: inDoubt(code.unknown, 'mutex: session is expired'),
  leaderFieldMissing: rejection(code.unknown, '"leader" field must be provided'),
  electionNoLeader: inDoubt(code.unknown, 'election: no leader'),
  electionNotLeader: inDoubt(code.unknown, 'election: not leader'),

  // Health
  unknownHealthService: rejection(code.notFound, 'unknown service'),
} as const satisfies Record<string, ErrorRow>

/** The errors of gRPC and of etcd-ts that have no reason of their own. `text` is how the message begins. */
export const statusTable = {
  diskFull: rejection(code.resourceExhausted, 'etcdserver: the disk of member'),
  prefixQuotaExceeded: rejection(code.resourceExhausted, 'etcdserver: prefix quota exceeded'),
  steppedAside: rejection(code.unavailable, 'etcdserver: this member cannot make progress'),
  noConnection: rejection(code.unavailable, 'there is no connection available'),
  evictedBeforeStart: rejection(code.resourceExhausted, 'etcdserver: clients hold too much memory'),
  evicted: inDoubt(code.canceled, 'etcdserver: clients hold too much memory'),
  notReading: inDoubt(code.resourceExhausted, 'the client does not read'),
  stalled: inDoubt(code.resourceExhausted, 'the client has read nothing of its response'),
  headersTooLarge: rejection(code.resourceExhausted, 'request header list larger than max'),
  // A proxy says the same of a response.
  messageTooLarge: inDoubt(code.resourceExhausted, 'grpc: received message larger than max'),
  responseTooLarge: inDoubt(code.resourceExhausted, 'grpc: trying to send message larger than max'),
  missingService: rejection(code.unimplemented, 'unknown service'),
  missingMethod: rejection(code.unimplemented, 'unknown method'),
} as const satisfies Record<string, ErrorRow>

/** The outcome of a write to which a server has responded with this status. Without a row, it is unknown. */
export function outcomeOf(status: { readonly code: number; readonly message: string }): ErrorRow['outcome'] {
  const reason = errorReason(status.message)
  if (reason !== undefined) return errorTable[reason].outcome
  // The lock and election services pass the text on with the code Unknown.
  if (status.message.startsWith(statusTable.prefixQuotaExceeded.text)) return 'failed'
  const matches = ({ code, text }: ErrorRow): boolean =>
    code === status.code && status.message.startsWith(text)
  return Object.values(statusTable).find(matches)?.outcome ?? 'unknown'
}

/** Why a request failed: a row of `errorTable`. */
export type ErrorReason = keyof typeof errorTable

const reasonByText: ReadonlyMap<string, ErrorReason> = new Map(
  Object.entries(errorTable).map(([reason, row]) => [row.text, reason as ErrorReason]),
)

/** The reason whose status message is `text`, or undefined when etcd has no such error. */
export function errorReason(text: string): ErrorReason | undefined {
  return reasonByText.get(text)
}

/** An error that etcd's clients know. The message is etcd's text. */
export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly reason: ErrorReason
  /** gRPC status code. */
  readonly code: number

  constructor(reason: ErrorReason, options?: ErrorOptions) {
    super(errorTable[reason].text, options)
    this.reason = reason
    this.code = errorTable[reason].code
  }
}
