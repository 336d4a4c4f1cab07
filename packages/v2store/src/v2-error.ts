/** The code and message of each v2 error: store errors (1xx), request errors (2xx), Raft errors (3xx) and others. */
const errors = {
  keyNotFound: [100, 'Key not found'],
  compareFailed: [101, 'Compare failed'],
  notFile: [102, 'Not a file'],
  noMorePeer: [103, 'Reached the max number of peers in the cluster'],
  notDirectory: [104, 'Not a directory'],
  nodeExists: [105, 'Key already exists'],
  keyIsPreserved: [106, 'The prefix of given key is a keyword in etcd'],
  rootReadOnly: [107, 'Root is read only'],
  directoryNotEmpty: [108, 'Directory not empty'],
  existingPeerAddress: [109, 'Peer address has existed'],
  unauthorized: [110, 'The request requires user authentication'],
  /** Specific to etcd-ts: etcd's v2 store has no size limit. */
  storeFull: [190, 'The v2 store is full'],
  /** Specific to etcd-ts: a member runs, or may run, a release of etcd that has no v2 API. */
  readOnly: [191, 'The v2 store is read-only'],
  valueRequired: [200, 'Value is Required in POST form'],
  prevValueRequired: [201, 'PrevValue is Required in POST form'],
  ttlNotANumber: [202, 'The given TTL in POST form is not a number'],
  indexNotANumber: [203, 'The given index in POST form is not a number'],
  valueOrTtlRequired: [204, 'Value or TTL is required in POST form'],
  timeoutNotANumber: [205, 'The given timeout in POST form is not a number'],
  nameRequired: [206, 'Name is required in POST form'],
  indexOrValueRequired: [207, 'Index or value is required'],
  indexValueMutex: [208, 'Index and value cannot both be specified'],
  invalidField: [209, 'Invalid field'],
  invalidForm: [210, 'Invalid POST form'],
  refreshValue: [211, 'Value provided on refresh'],
  refreshTtlRequired: [212, 'A TTL must be provided on refresh'],
  raftInternal: [300, 'Raft Internal Error'],
  leaderElect: [301, 'During Leader Election'],
  watcherCleared: [400, 'watcher is cleared due to etcd recovery'],
  eventIndexCleared: [401, 'The event in requested index is outdated and cleared'],
  standbyInternal: [402, 'Standby Internal Error'],
  invalidActiveSize: [403, 'Invalid active size'],
  invalidRemoveDelay: [404, 'Standby remove delay'],
  clientInternal: [500, 'Client Internal Error'],
} as const

type Errors = typeof errors

export const V2Code = Object.fromEntries(
  Object.entries(errors).map(([name, [code]]) => [name, code]),
) as unknown as { readonly [Name in keyof Errors]: Errors[Name][0] }

const messages: ReadonlyMap<number, string> = new Map(Object.values(errors))

/** An error of the v2 API. Its JSON is `{"errorCode":code,"message":message,"cause":cause,"index":index}`. */
export class V2Error extends Error {
  override readonly name = 'V2Error'
  readonly code: number
  /** The subject of the error, usually a path in the store. */
  override readonly cause: string
  /** The store's index at the time of the error; 0 if the request did not reach the store. */
  readonly index: number

  constructor(code: number, cause: string, index: number) {
    super(messages.get(code) ?? '')
    this.code = code
    this.cause = cause
    this.index = index
  }
}
