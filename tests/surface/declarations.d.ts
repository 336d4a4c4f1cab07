declare class JsonNumber {
  readonly text: string;
}
type JsonValue = null | boolean | number | string | JsonNumber | readonly JsonValue[] | {
  readonly [name: string]: JsonValue;
};
interface Field {
  readonly number: number;
  readonly name: string;
  readonly property: string;
  readonly type: string;
  readonly kind: "uint64" | "int64" | "uint32" | "bool" | "string" | "bytes" | "enum" | "message";
  readonly label: "singular" | "optional" | "repeated" | "map";
  readonly counter?: true;
  readonly oneof?: {
    readonly name: string;
    readonly property: string;
  };
  readonly values?: Readonly<Record<string, number>>;
  readonly codec?: () => AnyCodec;
}
interface Codec$1<Message, Init = Message> {
  readonly name: string;
  readonly fields: readonly Field[];
  create(init?: Init): Message;
  decode(bytes: Uint8Array, start?: number, end?: number): Message;
  merge(message: Message, bytes: Uint8Array, start: number, end: number, depth: number): void;
  encode(message: Init): Uint8Array;
  encodedSize(message: Init): number;
  write(message: Init, out: Uint8Array, at: number): number;
  toJson(message: Message): JsonValue;
  fromJson(value: JsonValue): Message;
}
type AnyCodec = Codec$1<unknown, unknown>;
interface ErrorRow {
  readonly code: number;
  readonly text: string;
  readonly outcome: "failed" | "unknown";
}
declare const errorTable: {
  readonly emptyKey: ErrorRow;
  readonly keyNotFound: ErrorRow;
  readonly valueProvided: ErrorRow;
  readonly leaseProvided: ErrorRow;
  readonly tooManyOps: ErrorRow;
  readonly duplicateKey: ErrorRow;
  readonly invalidSortOption: ErrorRow;
  readonly compacted: ErrorRow;
  readonly futureRevision: ErrorRow;
  readonly noSpace: ErrorRow;
  readonly watchCanceled: ErrorRow;
  readonly leaseNotFound: ErrorRow;
  readonly leaseExist: ErrorRow;
  readonly leaseTtlTooLarge: ErrorRow;
  readonly notPrimaryLessor: ErrorRow;
  readonly memberExist: ErrorRow;
  readonly peerUrlExist: ErrorRow;
  readonly memberNotEnoughStarted: ErrorRow;
  readonly memberBadUrls: ErrorRow;
  readonly memberNotFound: ErrorRow;
  readonly memberNotLearner: ErrorRow;
  readonly learnerNotReady: ErrorRow;
  readonly tooManyLearners: ErrorRow;
  readonly notSupportedForLearner: ErrorRow;
  readonly badLeaderTransferee: ErrorRow;
  readonly timeoutLeaderTransfer: ErrorRow;
  readonly noLeader: ErrorRow;
  readonly notLeader: ErrorRow;
  readonly leaderChanged: ErrorRow;
  readonly notCapable: ErrorRow;
  readonly stopped: ErrorRow;
  readonly unhealthy: ErrorRow;
  readonly corrupt: ErrorRow;
  readonly clusterIdMismatch: ErrorRow;
  readonly invalidClientApiVersion: ErrorRow;
  readonly requestTooLarge: ErrorRow;
  readonly tooManyRequests: ErrorRow;
  readonly proposalDropped: ErrorRow;
  readonly timeout: ErrorRow;
  readonly timeoutDueToLeaderFail: ErrorRow;
  readonly timeoutDueToConnectionLost: ErrorRow;
  readonly timeoutWaitAppliedIndex: ErrorRow;
  readonly requestCancelled: ErrorRow;
  readonly canceled: ErrorRow;
  readonly deadlineExceeded: ErrorRow;
  readonly contextCanceled: ErrorRow;
  readonly contextDeadlineExceeded: ErrorRow;
  readonly downgradeInProcess: ErrorRow;
  readonly noInflightDowngrade: ErrorRow;
  readonly invalidDowngradeTargetVersion: ErrorRow;
  readonly wrongDowngradeVersionFormat: ErrorRow;
  readonly clusterVersionUnavailable: ErrorRow;
  readonly unknownMethod: ErrorRow;
  readonly authNotEnabled: ErrorRow;
  readonly authFailed: ErrorRow;
  readonly authOldRevision: ErrorRow;
  readonly invalidAuthToken: ErrorRow;
  readonly invalidAuthManagement: ErrorRow;
  readonly permissionDenied: ErrorRow;
  readonly permissionNotGiven: ErrorRow;
  readonly permissionNotGranted: ErrorRow;
  readonly rootUserNotExist: ErrorRow;
  readonly rootRoleNotExist: ErrorRow;
  readonly userEmpty: ErrorRow;
  readonly userNotFound: ErrorRow;
  readonly userAlreadyExist: ErrorRow;
  readonly roleEmpty: ErrorRow;
  readonly roleNotFound: ErrorRow;
  readonly roleAlreadyExist: ErrorRow;
  readonly roleNotGranted: ErrorRow;
  readonly adminUserEmpty: ErrorRow;
  readonly adminUserNotFound: ErrorRow;
  readonly adminInvalidToken: ErrorRow;
  readonly adminPermissionDenied: ErrorRow;
  readonly passwordForNoPasswordUser: ErrorRow;
  readonly sessionExpired: ErrorRow;
  readonly leaderFieldMissing: ErrorRow;
  readonly electionNoLeader: ErrorRow;
  readonly electionNotLeader: ErrorRow;
  readonly unknownHealthService: ErrorRow;
};
type ErrorReason = keyof typeof errorTable;
declare class ApiError extends Error {
  readonly name = "ApiError";
  readonly reason: ErrorReason;
  readonly code: number;
}
interface UserAddOptionsInit {
  noPassword?: boolean | undefined;
}
declare const PermissionType: {
  readonly READ: 0;
  readonly WRITE: 1;
  readonly READWRITE: 2;
};
type PermissionType = (typeof PermissionType)[keyof typeof PermissionType];
interface PermissionInit {
  permType?: PermissionType | undefined;
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
}
interface Permission$1 {
  permType: PermissionType;
  key: Uint8Array;
  rangeEnd: Uint8Array;
}
declare const Permission$1: Codec$1<Permission$1, PermissionInit>;
interface KeyValueInit {
  key?: Uint8Array | undefined;
  createRevision?: number | undefined;
  modRevision?: number | undefined;
  version?: number | undefined;
  value?: Uint8Array | undefined;
  lease?: bigint | undefined;
}
interface KeyValue {
  key: Uint8Array;
  createRevision: number;
  modRevision: number;
  version: number;
  value: Uint8Array;
  lease: bigint;
}
declare const KeyValue: Codec$1<KeyValue, KeyValueInit>;
declare const EventType: {
  readonly PUT: 0;
  readonly DELETE: 1;
};
type EventType = (typeof EventType)[keyof typeof EventType];
interface EventInit {
  type?: EventType | undefined;
  kv?: KeyValueInit | undefined;
  prevKv?: KeyValueInit | undefined;
}
interface Event {
  type: EventType;
  kv: KeyValue | undefined;
  prevKv: KeyValue | undefined;
}
declare const Event: Codec$1<Event, EventInit>;
declare const AlarmType: {
  readonly NONE: 0;
  readonly NOSPACE: 1;
  readonly CORRUPT: 2;
};
type AlarmType = (typeof AlarmType)[keyof typeof AlarmType];
interface ResponseHeaderInit {
  clusterId?: bigint | undefined;
  memberId?: bigint | undefined;
  revision?: number | undefined;
  raftTerm?: number | undefined;
}
interface ResponseHeader {
  clusterId: bigint;
  memberId: bigint;
  revision: number;
  raftTerm: number;
}
declare const ResponseHeader: Codec$1<ResponseHeader, ResponseHeaderInit>;
declare const SortOrder: {
  readonly NONE: 0;
  readonly ASCEND: 1;
  readonly DESCEND: 2;
};
type SortOrder = (typeof SortOrder)[keyof typeof SortOrder];
declare const SortTarget: {
  readonly KEY: 0;
  readonly VERSION: 1;
  readonly CREATE: 2;
  readonly MOD: 3;
  readonly VALUE: 4;
};
type SortTarget = (typeof SortTarget)[keyof typeof SortTarget];
interface RangeRequestInit {
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
  limit?: bigint | undefined;
  revision?: bigint | undefined;
  sortOrder?: SortOrder | undefined;
  sortTarget?: SortTarget | undefined;
  serializable?: boolean | undefined;
  keysOnly?: boolean | undefined;
  countOnly?: boolean | undefined;
  minModRevision?: bigint | undefined;
  maxModRevision?: bigint | undefined;
  minCreateRevision?: bigint | undefined;
  maxCreateRevision?: bigint | undefined;
}
interface RangeResponseInit {
  header?: ResponseHeaderInit | undefined;
  kvs?: readonly KeyValueInit[] | undefined;
  more?: boolean | undefined;
  count?: number | undefined;
}
interface RangeResponse {
  header: ResponseHeader | undefined;
  kvs: KeyValue[];
  more: boolean;
  count: number;
}
declare const RangeResponse: Codec$1<RangeResponse, RangeResponseInit>;
interface PutRequestInit {
  key?: Uint8Array | undefined;
  value?: Uint8Array | undefined;
  lease?: bigint | undefined;
  prevKv?: boolean | undefined;
  ignoreValue?: boolean | undefined;
  ignoreLease?: boolean | undefined;
}
interface PutResponseInit {
  header?: ResponseHeaderInit | undefined;
  prevKv?: KeyValueInit | undefined;
}
interface PutResponse {
  header: ResponseHeader | undefined;
  prevKv: KeyValue | undefined;
}
declare const PutResponse: Codec$1<PutResponse, PutResponseInit>;
interface DeleteRangeRequestInit {
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
  prevKv?: boolean | undefined;
}
interface DeleteRangeResponseInit {
  header?: ResponseHeaderInit | undefined;
  deleted?: number | undefined;
  prevKvs?: readonly KeyValueInit[] | undefined;
}
interface DeleteRangeResponse {
  header: ResponseHeader | undefined;
  deleted: number;
  prevKvs: KeyValue[];
}
declare const DeleteRangeResponse: Codec$1<DeleteRangeResponse, DeleteRangeResponseInit>;
interface RequestOpInit {
  request?: {
    case: "requestRange";
    value: RangeRequestInit;
  } | {
    case: "requestPut";
    value: PutRequestInit;
  } | {
    case: "requestDeleteRange";
    value: DeleteRangeRequestInit;
  } | {
    case: "requestTxn";
    value: TxnRequestInit;
  } | undefined;
}
interface ResponseOpInit {
  response?: {
    case: "responseRange";
    value: RangeResponseInit;
  } | {
    case: "responsePut";
    value: PutResponseInit;
  } | {
    case: "responseDeleteRange";
    value: DeleteRangeResponseInit;
  } | {
    case: "responseTxn";
    value: TxnResponseInit;
  } | undefined;
}
interface ResponseOp {
  response: {
    case: "responseRange";
    value: RangeResponse;
  } | {
    case: "responsePut";
    value: PutResponse;
  } | {
    case: "responseDeleteRange";
    value: DeleteRangeResponse;
  } | {
    case: "responseTxn";
    value: TxnResponse;
  } | undefined;
}
declare const ResponseOp: Codec$1<ResponseOp, ResponseOpInit>;
declare const CompareResult: {
  readonly EQUAL: 0;
  readonly GREATER: 1;
  readonly LESS: 2;
  readonly NOT_EQUAL: 3;
};
type CompareResult = (typeof CompareResult)[keyof typeof CompareResult];
declare const CompareTarget: {
  readonly VERSION: 0;
  readonly CREATE: 1;
  readonly MOD: 2;
  readonly VALUE: 3;
  readonly LEASE: 4;
};
type CompareTarget = (typeof CompareTarget)[keyof typeof CompareTarget];
interface CompareInit {
  result?: CompareResult | undefined;
  target?: CompareTarget | undefined;
  key?: Uint8Array | undefined;
  targetUnion?: {
    case: "version";
    value: bigint;
  } | {
    case: "createRevision";
    value: bigint;
  } | {
    case: "modRevision";
    value: bigint;
  } | {
    case: "value";
    value: Uint8Array;
  } | {
    case: "lease";
    value: bigint;
  } | undefined;
  rangeEnd?: Uint8Array | undefined;
}
interface TxnRequestInit {
  compare?: readonly CompareInit[] | undefined;
  success?: readonly RequestOpInit[] | undefined;
  failure?: readonly RequestOpInit[] | undefined;
}
interface TxnResponseInit {
  header?: ResponseHeaderInit | undefined;
  succeeded?: boolean | undefined;
  responses?: readonly ResponseOpInit[] | undefined;
}
interface TxnResponse {
  header: ResponseHeader | undefined;
  succeeded: boolean;
  responses: ResponseOp[];
}
declare const TxnResponse: Codec$1<TxnResponse, TxnResponseInit>;
interface CompactionRequestInit {
  revision?: bigint | undefined;
  physical?: boolean | undefined;
}
interface CompactionResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface CompactionResponse {
  header: ResponseHeader | undefined;
}
declare const CompactionResponse: Codec$1<CompactionResponse, CompactionResponseInit>;
declare const FilterType: {
  readonly NOPUT: 0;
  readonly NODELETE: 1;
};
type FilterType = (typeof FilterType)[keyof typeof FilterType];
interface WatchCreateRequestInit {
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
  startRevision?: bigint | undefined;
  progressNotify?: boolean | undefined;
  filters?: readonly FilterType[] | undefined;
  prevKv?: boolean | undefined;
  watchId?: bigint | undefined;
  fragment?: boolean | undefined;
}
interface WatchResponseInit {
  header?: ResponseHeaderInit | undefined;
  watchId?: bigint | undefined;
  created?: boolean | undefined;
  canceled?: boolean | undefined;
  compactRevision?: number | undefined;
  cancelReason?: string | undefined;
  fragment?: boolean | undefined;
  events?: readonly EventInit[] | undefined;
}
interface WatchResponse {
  header: ResponseHeader | undefined;
  watchId: bigint;
  created: boolean;
  canceled: boolean;
  compactRevision: number;
  cancelReason: string;
  fragment: boolean;
  events: Event[];
}
declare const WatchResponse: Codec$1<WatchResponse, WatchResponseInit>;
interface LeaseGrantRequestInit {
  TTL?: bigint | undefined;
  ID?: bigint | undefined;
}
interface LeaseGrantResponseInit {
  header?: ResponseHeaderInit | undefined;
  ID?: bigint | undefined;
  TTL?: bigint | undefined;
  error?: string | undefined;
}
interface LeaseGrantResponse {
  header: ResponseHeader | undefined;
  ID: bigint;
  TTL: bigint;
  error: string;
}
declare const LeaseGrantResponse: Codec$1<LeaseGrantResponse, LeaseGrantResponseInit>;
interface LeaseRevokeRequestInit {
  ID?: bigint | undefined;
}
interface LeaseRevokeResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface LeaseRevokeResponse {
  header: ResponseHeader | undefined;
}
declare const LeaseRevokeResponse: Codec$1<LeaseRevokeResponse, LeaseRevokeResponseInit>;
interface LeaseKeepAliveResponseInit {
  header?: ResponseHeaderInit | undefined;
  ID?: bigint | undefined;
  TTL?: bigint | undefined;
}
interface LeaseKeepAliveResponse {
  header: ResponseHeader | undefined;
  ID: bigint;
  TTL: bigint;
}
declare const LeaseKeepAliveResponse: Codec$1<LeaseKeepAliveResponse, LeaseKeepAliveResponseInit>;
interface LeaseTimeToLiveRequestInit {
  ID?: bigint | undefined;
  keys?: boolean | undefined;
}
interface LeaseTimeToLiveResponseInit {
  header?: ResponseHeaderInit | undefined;
  ID?: bigint | undefined;
  TTL?: bigint | undefined;
  grantedTTL?: bigint | undefined;
  keys?: readonly Uint8Array[] | undefined;
}
interface LeaseTimeToLiveResponse {
  header: ResponseHeader | undefined;
  ID: bigint;
  TTL: bigint;
  grantedTTL: bigint;
  keys: Uint8Array[];
}
declare const LeaseTimeToLiveResponse: Codec$1<LeaseTimeToLiveResponse, LeaseTimeToLiveResponseInit>;
interface LeaseStatusInit {
  ID?: bigint | undefined;
}
interface LeaseStatus {
  ID: bigint;
}
declare const LeaseStatus: Codec$1<LeaseStatus, LeaseStatusInit>;
interface LeaseLeasesResponseInit {
  header?: ResponseHeaderInit | undefined;
  leases?: readonly LeaseStatusInit[] | undefined;
}
interface LeaseLeasesResponse {
  header: ResponseHeader | undefined;
  leases: LeaseStatus[];
}
declare const LeaseLeasesResponse: Codec$1<LeaseLeasesResponse, LeaseLeasesResponseInit>;
interface MemberInit {
  ID?: bigint | undefined;
  name?: string | undefined;
  peerURLs?: readonly string[] | undefined;
  clientURLs?: readonly string[] | undefined;
  isLearner?: boolean | undefined;
}
interface Member$1 {
  ID: bigint;
  name: string;
  peerURLs: string[];
  clientURLs: string[];
  isLearner: boolean;
}
declare const Member$1: Codec$1<Member$1, MemberInit>;
interface MemberAddRequestInit {
  peerURLs?: readonly string[] | undefined;
  isLearner?: boolean | undefined;
}
interface MemberAddResponseInit {
  header?: ResponseHeaderInit | undefined;
  member?: MemberInit | undefined;
  members?: readonly MemberInit[] | undefined;
}
interface MemberAddResponse {
  header: ResponseHeader | undefined;
  member: Member$1 | undefined;
  members: Member$1[];
}
declare const MemberAddResponse: Codec$1<MemberAddResponse, MemberAddResponseInit>;
interface MemberRemoveRequestInit {
  ID?: bigint | undefined;
}
interface MemberRemoveResponseInit {
  header?: ResponseHeaderInit | undefined;
  members?: readonly MemberInit[] | undefined;
}
interface MemberRemoveResponse {
  header: ResponseHeader | undefined;
  members: Member$1[];
}
declare const MemberRemoveResponse: Codec$1<MemberRemoveResponse, MemberRemoveResponseInit>;
interface MemberUpdateRequestInit {
  ID?: bigint | undefined;
  peerURLs?: readonly string[] | undefined;
}
interface MemberUpdateResponseInit {
  header?: ResponseHeaderInit | undefined;
  members?: readonly MemberInit[] | undefined;
}
interface MemberUpdateResponse {
  header: ResponseHeader | undefined;
  members: Member$1[];
}
declare const MemberUpdateResponse: Codec$1<MemberUpdateResponse, MemberUpdateResponseInit>;
interface MemberListRequestInit {
  linearizable?: boolean | undefined;
}
interface MemberListResponseInit {
  header?: ResponseHeaderInit | undefined;
  members?: readonly MemberInit[] | undefined;
}
interface MemberListResponse {
  header: ResponseHeader | undefined;
  members: Member$1[];
}
declare const MemberListResponse: Codec$1<MemberListResponse, MemberListResponseInit>;
interface MemberPromoteRequestInit {
  ID?: bigint | undefined;
}
interface MemberPromoteResponseInit {
  header?: ResponseHeaderInit | undefined;
  members?: readonly MemberInit[] | undefined;
}
interface MemberPromoteResponse {
  header: ResponseHeader | undefined;
  members: Member$1[];
}
declare const MemberPromoteResponse: Codec$1<MemberPromoteResponse, MemberPromoteResponseInit>;
interface AlarmMemberInit {
  memberID?: bigint | undefined;
  alarm?: AlarmType | undefined;
}
interface AlarmMember {
  memberID: bigint;
  alarm: AlarmType;
}
declare const AlarmMember: Codec$1<AlarmMember, AlarmMemberInit>;
interface AlarmResponseInit {
  header?: ResponseHeaderInit | undefined;
  alarms?: readonly AlarmMemberInit[] | undefined;
}
interface AlarmResponse {
  header: ResponseHeader | undefined;
  alarms: AlarmMember[];
}
declare const AlarmResponse: Codec$1<AlarmResponse, AlarmResponseInit>;
interface StatusResponseInit {
  header?: ResponseHeaderInit | undefined;
  version?: string | undefined;
  dbSize?: number | undefined;
  leader?: bigint | undefined;
  raftIndex?: number | undefined;
  raftTerm?: number | undefined;
  raftAppliedIndex?: number | undefined;
  errors?: readonly string[] | undefined;
  dbSizeInUse?: number | undefined;
  isLearner?: boolean | undefined;
  storageVersion?: string | undefined;
  dbSizeQuota?: number | undefined;
  downgradeInfo?: DowngradeInfoInit | undefined;
}
interface StatusResponse {
  header: ResponseHeader | undefined;
  version: string;
  dbSize: number;
  leader: bigint;
  raftIndex: number;
  raftTerm: number;
  raftAppliedIndex: number;
  errors: string[];
  dbSizeInUse: number;
  isLearner: boolean;
  storageVersion: string;
  dbSizeQuota: number;
  downgradeInfo: DowngradeInfo | undefined;
}
declare const StatusResponse: Codec$1<StatusResponse, StatusResponseInit>;
interface DowngradeInfoInit {
  enabled?: boolean | undefined;
  targetVersion?: string | undefined;
}
interface DowngradeInfo {
  enabled: boolean;
  targetVersion: string;
}
declare const DowngradeInfo: Codec$1<DowngradeInfo, DowngradeInfoInit>;
interface DefragmentResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface DefragmentResponse {
  header: ResponseHeader | undefined;
}
declare const DefragmentResponse: Codec$1<DefragmentResponse, DefragmentResponseInit>;
interface HashKVResponseInit {
  header?: ResponseHeaderInit | undefined;
  hash?: number | undefined;
  compactRevision?: number | undefined;
  hashRevision?: number | undefined;
}
interface HashKVResponse {
  header: ResponseHeader | undefined;
  hash: number;
  compactRevision: number;
  hashRevision: number;
}
declare const HashKVResponse: Codec$1<HashKVResponse, HashKVResponseInit>;
interface MoveLeaderResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface MoveLeaderResponse {
  header: ResponseHeader | undefined;
}
declare const MoveLeaderResponse: Codec$1<MoveLeaderResponse, MoveLeaderResponseInit>;
declare const DowngradeAction: {
  readonly VALIDATE: 0;
  readonly ENABLE: 1;
  readonly CANCEL: 2;
};
type DowngradeAction = (typeof DowngradeAction)[keyof typeof DowngradeAction];
interface DowngradeRequestInit {
  action?: DowngradeAction | undefined;
  version?: string | undefined;
}
interface DowngradeResponseInit {
  header?: ResponseHeaderInit | undefined;
  version?: string | undefined;
}
interface DowngradeResponse {
  header: ResponseHeader | undefined;
  version: string;
}
declare const DowngradeResponse: Codec$1<DowngradeResponse, DowngradeResponseInit>;
interface AuthEnableResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthEnableResponse {
  header: ResponseHeader | undefined;
}
declare const AuthEnableResponse: Codec$1<AuthEnableResponse, AuthEnableResponseInit>;
interface AuthDisableResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthDisableResponse {
  header: ResponseHeader | undefined;
}
declare const AuthDisableResponse: Codec$1<AuthDisableResponse, AuthDisableResponseInit>;
interface AuthStatusResponseInit {
  header?: ResponseHeaderInit | undefined;
  enabled?: boolean | undefined;
  authRevision?: number | undefined;
}
interface AuthStatusResponse {
  header: ResponseHeader | undefined;
  enabled: boolean;
  authRevision: number;
}
declare const AuthStatusResponse: Codec$1<AuthStatusResponse, AuthStatusResponseInit>;
interface AuthenticateRequestInit {
  name?: string | undefined;
  password?: string | undefined;
}
interface AuthenticateResponseInit {
  header?: ResponseHeaderInit | undefined;
  token?: string | undefined;
}
interface AuthenticateResponse {
  header: ResponseHeader | undefined;
  token: string;
}
declare const AuthenticateResponse: Codec$1<AuthenticateResponse, AuthenticateResponseInit>;
interface AuthUserAddRequestInit {
  name?: string | undefined;
  password?: string | undefined;
  options?: UserAddOptionsInit | undefined;
  hashedPassword?: string | undefined;
}
interface AuthUserAddResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthUserAddResponse {
  header: ResponseHeader | undefined;
}
declare const AuthUserAddResponse: Codec$1<AuthUserAddResponse, AuthUserAddResponseInit>;
interface AuthUserGetRequestInit {
  name?: string | undefined;
}
interface AuthUserGetResponseInit {
  header?: ResponseHeaderInit | undefined;
  roles?: readonly string[] | undefined;
}
interface AuthUserGetResponse {
  header: ResponseHeader | undefined;
  roles: string[];
}
declare const AuthUserGetResponse: Codec$1<AuthUserGetResponse, AuthUserGetResponseInit>;
interface AuthUserListResponseInit {
  header?: ResponseHeaderInit | undefined;
  users?: readonly string[] | undefined;
}
interface AuthUserListResponse {
  header: ResponseHeader | undefined;
  users: string[];
}
declare const AuthUserListResponse: Codec$1<AuthUserListResponse, AuthUserListResponseInit>;
interface AuthUserDeleteRequestInit {
  name?: string | undefined;
}
interface AuthUserDeleteResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthUserDeleteResponse {
  header: ResponseHeader | undefined;
}
declare const AuthUserDeleteResponse: Codec$1<AuthUserDeleteResponse, AuthUserDeleteResponseInit>;
interface AuthUserChangePasswordRequestInit {
  name?: string | undefined;
  password?: string | undefined;
  hashedPassword?: string | undefined;
}
interface AuthUserChangePasswordResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthUserChangePasswordResponse {
  header: ResponseHeader | undefined;
}
declare const AuthUserChangePasswordResponse: Codec$1<AuthUserChangePasswordResponse, AuthUserChangePasswordResponseInit>;
interface AuthUserGrantRoleRequestInit {
  user?: string | undefined;
  role?: string | undefined;
}
interface AuthUserGrantRoleResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthUserGrantRoleResponse {
  header: ResponseHeader | undefined;
}
declare const AuthUserGrantRoleResponse: Codec$1<AuthUserGrantRoleResponse, AuthUserGrantRoleResponseInit>;
interface AuthUserRevokeRoleRequestInit {
  name?: string | undefined;
  role?: string | undefined;
}
interface AuthUserRevokeRoleResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthUserRevokeRoleResponse {
  header: ResponseHeader | undefined;
}
declare const AuthUserRevokeRoleResponse: Codec$1<AuthUserRevokeRoleResponse, AuthUserRevokeRoleResponseInit>;
interface AuthRoleAddRequestInit {
  name?: string | undefined;
}
interface AuthRoleAddResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthRoleAddResponse {
  header: ResponseHeader | undefined;
}
declare const AuthRoleAddResponse: Codec$1<AuthRoleAddResponse, AuthRoleAddResponseInit>;
interface AuthRoleGetRequestInit {
  role?: string | undefined;
}
interface AuthRoleGetResponseInit {
  header?: ResponseHeaderInit | undefined;
  perm?: readonly PermissionInit[] | undefined;
}
interface AuthRoleGetResponse {
  header: ResponseHeader | undefined;
  perm: Permission$1[];
}
declare const AuthRoleGetResponse: Codec$1<AuthRoleGetResponse, AuthRoleGetResponseInit>;
interface AuthRoleListResponseInit {
  header?: ResponseHeaderInit | undefined;
  roles?: readonly string[] | undefined;
}
interface AuthRoleListResponse {
  header: ResponseHeader | undefined;
  roles: string[];
}
declare const AuthRoleListResponse: Codec$1<AuthRoleListResponse, AuthRoleListResponseInit>;
interface AuthRoleDeleteRequestInit {
  role?: string | undefined;
}
interface AuthRoleDeleteResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthRoleDeleteResponse {
  header: ResponseHeader | undefined;
}
declare const AuthRoleDeleteResponse: Codec$1<AuthRoleDeleteResponse, AuthRoleDeleteResponseInit>;
interface AuthRoleGrantPermissionRequestInit {
  name?: string | undefined;
  perm?: PermissionInit | undefined;
}
interface AuthRoleGrantPermissionResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthRoleGrantPermissionResponse {
  header: ResponseHeader | undefined;
}
declare const AuthRoleGrantPermissionResponse: Codec$1<AuthRoleGrantPermissionResponse, AuthRoleGrantPermissionResponseInit>;
interface AuthRoleRevokePermissionRequestInit {
  role?: string | undefined;
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
}
interface AuthRoleRevokePermissionResponseInit {
  header?: ResponseHeaderInit | undefined;
}
interface AuthRoleRevokePermissionResponse {
  header: ResponseHeader | undefined;
}
declare const AuthRoleRevokePermissionResponse: Codec$1<AuthRoleRevokePermissionResponse, AuthRoleRevokePermissionResponseInit>;
interface LatencyInit {
  count?: number | undefined;
  p50Us?: number | undefined;
  p99Us?: number | undefined;
}
interface Latency {
  count: number;
  p50Us: number;
  p99Us: number;
}
declare const Latency: Codec$1<Latency, LatencyInit>;
interface LoadInit {
  timeMs?: number | undefined;
  durationMs?: number | undefined;
  requests?: number | undefined;
  reads?: LatencyInit | undefined;
  writes?: LatencyInit | undefined;
  syncs?: LatencyInit | undefined;
  watchEvents?: number | undefined;
  leaderChanges?: number | undefined;
  watchers?: number | undefined;
  laggingWatchers?: number | undefined;
  sizeBytes?: number | undefined;
  quotaBytes?: number | undefined;
}
interface Load$1 {
  timeMs: number;
  durationMs: number;
  requests: number;
  reads: Latency | undefined;
  writes: Latency | undefined;
  syncs: Latency | undefined;
  watchEvents: number;
  leaderChanges: number;
  watchers: number;
  laggingWatchers: number;
  sizeBytes: number;
  quotaBytes: number;
}
declare const Load$1: Codec$1<Load$1, LoadInit>;
interface ClientIdentityInit {
  address?: string | undefined;
  port?: number | undefined;
  user?: string | undefined;
}
interface ClientIdentity$1 {
  address: string;
  port: number;
  user: string;
}
declare const ClientIdentity$1: Codec$1<ClientIdentity$1, ClientIdentityInit>;
interface ClientActivityInit {
  client?: ClientIdentityInit | undefined;
  method?: string | undefined;
  requests?: number | undefined;
  requestsLastMinute?: number | undefined;
}
interface ClientActivity {
  client: ClientIdentity$1 | undefined;
  method: string;
  requests: number;
  requestsLastMinute: number;
}
declare const ClientActivity: Codec$1<ClientActivity, ClientActivityInit>;
interface PrefixActivityInit {
  prefix?: Uint8Array | undefined;
  reads?: number | undefined;
  writes?: number | undefined;
  requestsLastMinute?: number | undefined;
}
interface PrefixActivity {
  prefix: Uint8Array;
  reads: number;
  writes: number;
  requestsLastMinute: number;
}
declare const PrefixActivity: Codec$1<PrefixActivity, PrefixActivityInit>;
interface WatchStreamActivityInit {
  client?: ClientIdentityInit | undefined;
  watchers?: number | undefined;
  laggingWatchers?: number | undefined;
  key?: Uint8Array | undefined;
  isRange?: boolean | undefined;
  revisionsBehind?: number | undefined;
}
interface WatchStreamActivity {
  client: ClientIdentity$1 | undefined;
  watchers: number;
  laggingWatchers: number;
  key: Uint8Array;
  isRange: boolean;
  revisionsBehind: number;
}
declare const WatchStreamActivity: Codec$1<WatchStreamActivity, WatchStreamActivityInit>;
interface SlowRequestInit {
  client?: ClientIdentityInit | undefined;
  method?: string | undefined;
  key?: Uint8Array | undefined;
  isRange?: boolean | undefined;
  tookMs?: number | undefined;
  ageMs?: number | undefined;
}
interface SlowRequest$1 {
  client: ClientIdentity$1 | undefined;
  method: string;
  key: Uint8Array;
  isRange: boolean;
  tookMs: number;
  ageMs: number;
}
declare const SlowRequest$1: Codec$1<SlowRequest$1, SlowRequestInit>;
interface LeaseHolderInit {
  ID?: bigint | undefined;
  client?: ClientIdentityInit | undefined;
  ageMs?: number | undefined;
}
interface LeaseHolder$1 {
  ID: bigint;
  client: ClientIdentity$1 | undefined;
  ageMs: number;
}
declare const LeaseHolder$1: Codec$1<LeaseHolder$1, LeaseHolderInit>;
interface ClientCountInit {
  client?: ClientIdentityInit | undefined;
  count?: number | undefined;
}
interface ClientCount$1 {
  client: ClientIdentity$1 | undefined;
  count: number;
}
declare const ClientCount$1: Codec$1<ClientCount$1, ClientCountInit>;
interface ActivityResponseInit {
  header?: ResponseHeaderInit | undefined;
  name?: string | undefined;
  isLeader?: boolean | undefined;
  load?: LoadInit | undefined;
  clients?: readonly ClientActivityInit[] | undefined;
  prefixes?: readonly PrefixActivityInit[] | undefined;
  watchStreams?: readonly WatchStreamActivityInit[] | undefined;
  slowRequests?: readonly SlowRequestInit[] | undefined;
  slowMs?: number | undefined;
  leaseHolders?: readonly LeaseHolderInit[] | undefined;
  keys?: readonly PrefixActivityInit[] | undefined;
  leasesWithoutKeys?: readonly ClientCountInit[] | undefined;
  watchers?: readonly ClientCountInit[] | undefined;
}
interface ActivityResponse$1 {
  header: ResponseHeader | undefined;
  name: string;
  isLeader: boolean;
  load: Load$1 | undefined;
  clients: ClientActivity[];
  prefixes: PrefixActivity[];
  watchStreams: WatchStreamActivity[];
  slowRequests: SlowRequest$1[];
  slowMs: number;
  leaseHolders: LeaseHolder$1[];
  keys: PrefixActivity[];
  leasesWithoutKeys: ClientCount$1[];
  watchers: ClientCount$1[];
}
declare const ActivityResponse$1: Codec$1<ActivityResponse$1, ActivityResponseInit>;
interface HistoryResponseInit {
  header?: ResponseHeaderInit | undefined;
  points?: readonly LoadInit[] | undefined;
}
interface HistoryResponse {
  header: ResponseHeader | undefined;
  points: Load$1[];
}
declare const HistoryResponse: Codec$1<HistoryResponse, HistoryResponseInit>;
interface SetWantedRequestInit {
  name?: string | undefined;
  wanted?: boolean | undefined;
}
interface SetWantedResponseInit {
  header?: ResponseHeaderInit | undefined;
  recorded?: boolean | undefined;
}
interface SetWantedResponse {
  header: ResponseHeader | undefined;
  recorded: boolean;
}
declare const SetWantedResponse: Codec$1<SetWantedResponse, SetWantedResponseInit>;
interface ReportResponseInit {
  header?: ResponseHeaderInit | undefined;
  members?: readonly MemberInit[] | undefined;
  peers?: readonly ReportedPeerInit[] | undefined;
  leader?: bigint | undefined;
  committedIndex?: number | undefined;
  appliedIndex?: number | undefined;
  leaderChanges?: number | undefined;
  syncMs?: number | undefined;
  timeMs?: number | undefined;
  quotaBytes?: number | undefined;
  inUseBytes?: number | undefined;
  historyBytes?: number | undefined;
  fileBytes?: number | undefined;
  keys?: number | undefined;
  compactRevision?: number | undefined;
  hasAutoCompaction?: boolean | undefined;
  alarms?: readonly ReportedAlarmInit[] | undefined;
  certificates?: readonly ReportedCertificateInit[] | undefined;
  v2State?: string | undefined;
  disks?: readonly ReportedDiskInit[] | undefined;
  leases?: number | undefined;
  leasesWithoutKeys?: number | undefined;
  clientWatchersMax?: number | undefined;
  configuredPeerUrls?: readonly string[] | undefined;
  hasWeakerPeerPort?: boolean | undefined;
  configuredMembers?: number | undefined;
  isCorrupt?: boolean | undefined;
  isStalled?: boolean | undefined;
  mismatchRevision?: number | undefined;
  mismatchedMembers?: readonly bigint[] | undefined;
  prefixQuotas?: readonly PrefixQuotaInit[] | undefined;
  prefixRules?: readonly Uint8Array[] | undefined;
  leaderRanks?: readonly number[] | undefined;
  sites?: readonly string[] | undefined;
  foreignPeers?: readonly ForeignPeerInit[] | undefined;
  hasColdReads?: boolean | undefined;
}
interface ReportResponse {
  header: ResponseHeader | undefined;
  members: Member$1[];
  peers: ReportedPeer[];
  leader: bigint;
  committedIndex: number;
  appliedIndex: number;
  leaderChanges: number;
  syncMs: number;
  timeMs: number;
  quotaBytes: number;
  inUseBytes: number;
  historyBytes: number;
  fileBytes: number;
  keys: number;
  compactRevision: number;
  hasAutoCompaction: boolean;
  alarms: ReportedAlarm[];
  certificates: ReportedCertificate[];
  v2State: string;
  disks: ReportedDisk[];
  leases: number;
  leasesWithoutKeys: number;
  clientWatchersMax: number;
  configuredPeerUrls: string[];
  hasWeakerPeerPort: boolean;
  configuredMembers?: number;
  isCorrupt?: boolean;
  isStalled?: boolean;
  mismatchRevision?: number;
  mismatchedMembers?: bigint[];
  prefixQuotas?: PrefixQuota[];
  prefixRules?: Uint8Array[];
  leaderRanks?: number[];
  sites?: string[];
  foreignPeers?: ForeignPeer[];
  hasColdReads?: boolean;
}
declare const ReportResponse: Codec$1<ReportResponse, ReportResponseInit>;
interface ForeignPeerInit {
  url?: string | undefined;
  clusterId?: bigint | undefined;
}
interface ForeignPeer {
  url: string;
  clusterId: bigint;
}
declare const ForeignPeer: Codec$1<ForeignPeer, ForeignPeerInit>;
interface ReportedDiskInit {
  path?: string | undefined;
  freeBytes?: number | undefined;
  reserveBytes?: number | undefined;
  isFull?: boolean | undefined;
}
interface ReportedDisk {
  path: string;
  freeBytes: number;
  reserveBytes: number;
  isFull: boolean;
}
declare const ReportedDisk: Codec$1<ReportedDisk, ReportedDiskInit>;
interface ReportedPeerInit {
  id?: bigint | undefined;
  isConnected?: boolean | undefined;
  receivedBytes?: number | undefined;
}
interface ReportedPeer {
  id: bigint;
  isConnected: boolean;
  receivedBytes: number;
}
declare const ReportedPeer: Codec$1<ReportedPeer, ReportedPeerInit>;
interface ReportedAlarmInit {
  memberId?: bigint | undefined;
  type?: AlarmType | undefined;
  clearsItself?: boolean | undefined;
}
interface ReportedAlarm {
  memberId: bigint;
  type: AlarmType;
  clearsItself: boolean;
}
declare const ReportedAlarm: Codec$1<ReportedAlarm, ReportedAlarmInit>;
interface ReportedCertificateInit {
  flag?: string | undefined;
  file?: string | undefined;
  expiryMs?: number | undefined;
}
interface ReportedCertificate {
  flag: string;
  file: string;
  expiryMs: number;
}
declare const ReportedCertificate: Codec$1<ReportedCertificate, ReportedCertificateInit>;
interface UsageRequestInit {
  prefix?: Uint8Array | undefined;
  depth?: number | undefined;
  prefixesMax?: number | undefined;
  keysMax?: number | undefined;
  directKeys?: boolean | undefined;
  compactRevision?: number | undefined;
  sharedOnly?: boolean | undefined;
}
interface UsageRowInit {
  name?: Uint8Array | undefined;
  keys?: number | undefined;
  liveBytes?: number | undefined;
  historyBytes?: number | undefined;
  nameTruncated?: boolean | undefined;
}
interface UsageRow {
  name: Uint8Array;
  keys: number;
  liveBytes: number;
  historyBytes: number;
  nameTruncated: boolean;
}
declare const UsageRow: Codec$1<UsageRow, UsageRowInit>;
interface PrefixQuotaInit {
  prefix?: Uint8Array | undefined;
  usedBytes?: number | undefined;
  limitBytes?: number | undefined;
  isShared?: boolean | undefined;
}
interface PrefixQuota {
  prefix: Uint8Array;
  usedBytes: number;
  limitBytes: number;
  isShared: boolean;
}
declare const PrefixQuota: Codec$1<PrefixQuota, PrefixQuotaInit>;
interface UsageResponseInit {
  header?: ResponseHeaderInit | undefined;
  total?: UsageRowInit | undefined;
  prefixes?: readonly UsageRowInit[] | undefined;
  keys?: readonly UsageRowInit[] | undefined;
  prefixesOmitted?: number | undefined;
  keysOmitted?: number | undefined;
  restricted?: boolean | undefined;
  historyUnknown?: boolean | undefined;
  quotas?: readonly PrefixQuotaInit[] | undefined;
}
interface UsageResponse {
  header: ResponseHeader | undefined;
  total: UsageRow | undefined;
  prefixes: UsageRow[];
  keys: UsageRow[];
  prefixesOmitted: number;
  keysOmitted: number;
  restricted: boolean;
  historyUnknown: boolean;
  quotas?: PrefixQuota[];
}
declare const UsageResponse: Codec$1<UsageResponse, UsageResponseInit>;
interface LeaderKeyInit {
  name?: Uint8Array | undefined;
  key?: Uint8Array | undefined;
  rev?: bigint | undefined;
  lease?: bigint | undefined;
}
interface LeaderKey$1 {
  name: Uint8Array;
  key: Uint8Array;
  rev: bigint;
  lease: bigint;
}
declare const LeaderKey$1: Codec$1<LeaderKey$1, LeaderKeyInit>;
interface RetryPolicy {
  readonly isRepeatable: boolean;
  backOff(error: unknown): Promise<void>;
}
declare const Code: {
  readonly Ok: 0;
  readonly Cancelled: 1;
  readonly Unknown: 2;
  readonly InvalidArgument: 3;
  readonly DeadlineExceeded: 4;
  readonly NotFound: 5;
  readonly AlreadyExists: 6;
  readonly PermissionDenied: 7;
  readonly ResourceExhausted: 8;
  readonly FailedPrecondition: 9;
  readonly Aborted: 10;
  readonly OutOfRange: 11;
  readonly Unimplemented: 12;
  readonly Internal: 13;
  readonly Unavailable: 14;
  readonly DataLoss: 15;
  readonly Unauthenticated: 16;
};
type Code = (typeof Code)[keyof typeof Code];
interface Status$1 {
  readonly code: number;
  readonly message: string;
  readonly details?: Uint8Array;
}
interface Metadata {
  get(name: string): string | undefined;
  getBinary(name: string): Uint8Array | undefined;
  entries(): Iterable<readonly [
    name: string,
    value: string
  ]>;
}
interface GrpcErrorOptions {
  readonly details?: Uint8Array;
  readonly metadata?: Metadata;
  readonly unprocessed?: boolean;
  readonly isLocal?: boolean;
  readonly authority?: string;
  readonly cause?: unknown;
}
declare class GrpcError extends Error implements Status$1 {
  readonly name = "GrpcError";
  readonly code: number;
  readonly details?: Uint8Array;
  readonly authority?: string;
  readonly metadata: Metadata;
  readonly unprocessed: boolean;
  readonly isLocal: boolean;
  constructor(code: number, message: string, options?: GrpcErrorOptions);
}
interface CallOptions$1 {
  readonly metadata?: Metadata;
  readonly deadlineMs?: number;
  readonly signal?: AbortSignal;
  readonly movable?: boolean;
  readonly onSilent?: (() => void) | undefined;
  readonly onNotServing?: ((leave: () => void) => void) | undefined;
  readonly onEndpoint?: ((endpoint: string) => void) | undefined;
  readonly rejectedBy?: ReadonlySet<string>;
}
interface Transport {
  unary(path: string, request: Uint8Array, options?: CallOptions$1): Promise<Uint8Array>;
  stream(path: string, listener: StreamListener, options?: CallOptions$1): Promise<TransportStream>;
}
interface StreamListener {
  onMessage(message: Uint8Array): void;
  onDrain(): void;
  onEnd(error: GrpcError | undefined): void;
}
interface TransportStream {
  write(message: Uint8Array): boolean;
  halfClose(): void;
  cancel(): void;
  pause(paused: boolean): void;
}
interface Deadline {
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}
interface RenewOptions extends Deadline {
  readonly persists?: boolean;
}
interface TokenSource {
  readonly token: string | undefined;
  readonly isFirstMissing: boolean;
  renew(options: RenewOptions): Promise<boolean>;
}
interface CallTrace {
  readonly path: string;
  readonly key: Uint8Array | undefined;
  readonly metadata: Record<string, string>;
  endpoint: string | undefined;
  readonly error?: unknown;
}
interface Timer {
  cancel(): void;
}
interface Clock {
  monotonicMs(): number;
  wallMs?(): number;
  setTimer(delayMs: number, run: () => void): Timer;
}
interface Random {
  below(bound: number): number;
}
interface Logger {
  info(message: string): unknown;
  warn(message: string): unknown;
}
interface CallOptions {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly requireLeader?: boolean;
}
type StreamOptions = Pick<CallOptions, "signal" | "requireLeader">;
interface FailedAttempt {
  readonly target: string;
  readonly attempt: number;
  readonly text: string;
}
interface CallerOptions {
  readonly transport: Transport;
  readonly target?: string;
  readonly onRetry?: ((attempt: FailedAttempt) => void) | undefined;
  readonly logger?: Logger | undefined;
  readonly quorum?: number;
  readonly retries?: boolean;
  readonly clock?: Clock;
  readonly random?: Random;
}
declare class AuthClient {
  #private;
  authenticate(request: AuthenticateRequestInit, options?: CallOptions): Promise<AuthenticateResponse>;
  authEnable(options?: CallOptions): Promise<AuthEnableResponse>;
  authDisable(options?: CallOptions): Promise<AuthDisableResponse>;
  authStatus(options?: CallOptions): Promise<AuthStatusResponse>;
  userAdd(request: AuthUserAddRequestInit, options?: CallOptions): Promise<AuthUserAddResponse>;
  userGet(request: AuthUserGetRequestInit, options?: CallOptions): Promise<AuthUserGetResponse>;
  userList(options?: CallOptions): Promise<AuthUserListResponse>;
  userDelete(request: AuthUserDeleteRequestInit, options?: CallOptions): Promise<AuthUserDeleteResponse>;
  userChangePassword(request: AuthUserChangePasswordRequestInit, options?: CallOptions): Promise<AuthUserChangePasswordResponse>;
  userGrantRole(request: AuthUserGrantRoleRequestInit, options?: CallOptions): Promise<AuthUserGrantRoleResponse>;
  userRevokeRole(request: AuthUserRevokeRoleRequestInit, options?: CallOptions): Promise<AuthUserRevokeRoleResponse>;
  roleAdd(request: AuthRoleAddRequestInit, options?: CallOptions): Promise<AuthRoleAddResponse>;
  roleGet(request: AuthRoleGetRequestInit, options?: CallOptions): Promise<AuthRoleGetResponse>;
  roleList(options?: CallOptions): Promise<AuthRoleListResponse>;
  roleDelete(request: AuthRoleDeleteRequestInit, options?: CallOptions): Promise<AuthRoleDeleteResponse>;
  roleGrantPermission(request: AuthRoleGrantPermissionRequestInit, options?: CallOptions): Promise<AuthRoleGrantPermissionResponse>;
  roleRevokePermission(request: AuthRoleRevokePermissionRequestInit, options?: CallOptions): Promise<AuthRoleRevokePermissionResponse>;
}
declare class ClusterClient {
  #private;
  memberList(request: MemberListRequestInit, options?: CallOptions): Promise<MemberListResponse>;
  memberAdd(request: MemberAddRequestInit, options?: CallOptions): Promise<MemberAddResponse>;
  memberRemove(request: MemberRemoveRequestInit, options?: CallOptions): Promise<MemberRemoveResponse>;
  memberUpdate(request: MemberUpdateRequestInit, options?: CallOptions): Promise<MemberUpdateResponse>;
  setWanted(request: SetWantedRequestInit, options?: CallOptions): Promise<SetWantedResponse>;
  memberPromote(request: MemberPromoteRequestInit, options?: CallOptions): Promise<MemberPromoteResponse>;
}
declare class KvClient {
  #private;
  range(request: RangeRequestInit, options?: CallOptions): Promise<RangeResponse>;
  rangeStream(request: RangeRequestInit, options?: StreamOptions): AsyncGenerator<RangeResponse, void, undefined>;
  put(request: PutRequestInit, options?: CallOptions): Promise<PutResponse>;
  deleteRange(request: DeleteRangeRequestInit, options?: CallOptions): Promise<DeleteRangeResponse>;
  txn(request: TxnRequestInit, options?: CallOptions): Promise<TxnResponse>;
  compact(request: CompactionRequestInit, options?: CallOptions): Promise<CompactionResponse>;
}
declare function prefixEnd(prefix: Uint8Array): Uint8Array;
interface KeepAliveOptions {
  readonly onRenewed?: (response: LeaseKeepAliveResponse) => void;
  readonly granted?: Granted;
  readonly retryTimeoutMs?: number;
  readonly patienceMs?: number;
  readonly marginMs?: number;
}
interface Granted {
  readonly ttlSeconds: bigint;
  readonly askedMs: number;
}
declare class LeaseExpiredError extends Error {
  readonly name = "LeaseExpiredError";
  readonly leaseId: bigint;
  constructor(leaseId: bigint);
}
interface KeptLease {
  readonly id: bigint;
  readonly live: boolean;
  readonly lost: AbortSignal;
  readonly ended: Promise<Error | undefined>;
  stop(): void;
}
declare class LeaseClient {
  #private;
  grant(request: LeaseGrantRequestInit, options?: CallOptions): Promise<LeaseGrantResponse>;
  revoke(request: LeaseRevokeRequestInit, options?: CallOptions): Promise<LeaseRevokeResponse>;
  timeToLive(request: LeaseTimeToLiveRequestInit, options?: CallOptions): Promise<LeaseTimeToLiveResponse>;
  list(options?: CallOptions): Promise<LeaseLeasesResponse>;
  keepAlive(leaseId: bigint, options?: KeepAliveOptions): KeptLease;
  keepAliveOnce(leaseId: bigint, { signal }?: Pick<CallOptions, "signal">): Promise<LeaseKeepAliveResponse>;
}
declare class MaintenanceClient {
  #private;
  status(endpoint: string, options?: CallOptions): Promise<StatusResponse>;
  hashKv(endpoint: string, revision: bigint, options?: CallOptions): Promise<HashKVResponse>;
  defragment(endpoint: string, options?: CallOptions): Promise<DefragmentResponse>;
  snapshot(endpoint: string, options?: Pick<CallOptions, "signal"> & {
    readonly onVersion?: (version: string) => void;
  }): AsyncGenerator<Uint8Array, void, undefined>;
  moveLeader(endpoint: string, targetID: bigint, options?: CallOptions): Promise<MoveLeaderResponse>;
  downgrade(request: DowngradeRequestInit, options?: CallOptions): Promise<DowngradeResponse>;
  alarms(options?: CallOptions): Promise<AlarmResponse>;
  disarm({ memberID, alarm }: AlarmMemberInit, options?: CallOptions): Promise<AlarmResponse>;
  disarmAll(options?: CallOptions): Promise<AlarmResponse>;
}
declare class DiagnosticsClient {
  #private;
  usage(request: UsageRequestInit, options?: CallOptions): Promise<UsageResponse>;
  activity(endpoint: string, { leases, ...options }?: CallOptions & {
    readonly leases?: readonly bigint[];
  }): Promise<ActivityResponse$1>;
  history(endpoint: string, options?: CallOptions): Promise<HistoryResponse>;
  report(endpoint: string, options?: CallOptions): Promise<ReportResponse>;
}
interface EndpointProblem {
  readonly kind: "missingPort" | "unresolved" | "refused" | "unreachable" | "unknownCa" | "wrongHost" | "serverCertificateExpired" | "serverCertificateInvalid" | "clientCertificateMissing" | "clientCertificateExpired" | "clientCertificateRejected" | "tlsRequired" | "tlsUnsupported" | "tlsFailed" | "peerPort" | "notEtcd" | "closed" | "silent" | "noLeader";
  readonly detail?: string;
}
interface UnavailableEndpoint extends EndpointProblem {
  readonly endpoint: string;
}
type Credentials = {
  readonly username: string;
  readonly password: string;
} | {
  readonly name: string;
  readonly password: string;
} | {
  readonly token: string;
};
declare class Tokens implements TokenSource {
  #private;
  token: string | undefined;
  isFirstMissing: boolean;
  get username(): string | undefined;
  renew({ timeoutMs, signal, persists }: RenewOptions): Promise<boolean>;
}
type WatchRequest = Omit<WatchCreateRequestInit, "watchId">;
interface WatchOptions {
  readonly signal?: AbortSignal;
  readonly requireLeader?: boolean;
  readonly endWithoutLeader?: boolean;
  readonly ownStream?: boolean;
  readonly noGap?: boolean;
  readonly resume?: boolean;
  readonly onInterrupted?: (error: Error | undefined) => void;
  readonly onCreated?: () => void;
  readonly onSilent?: () => void;
}
interface Watcher extends AsyncIterableIterator<WatchResponse, undefined> {
  readonly created: Promise<void>;
  next(): Promise<IteratorResult<WatchResponse, undefined>>;
  requestProgress(): void;
  cancel(): void;
}
declare class CompactedError extends ApiError {
  readonly compactRevision: number;
  readonly header: ResponseHeader | undefined;
  constructor({ compactRevision, header }: WatchResponse);
}
interface TransportClientOptions extends Omit<CallerOptions, "tokens"> {
  readonly endpoints?: readonly string[];
  readonly transportAt?: (endpoint: string) => Transport;
  readonly credentials?: Credentials;
  readonly authTimeoutMs?: number;
  readonly watchBufferBytes?: number;
  readonly chance?: Random;
  readonly unavailableEndpoints?: () => readonly UnavailableEndpoint[];
  readonly onClose?: () => void;
}
declare class TransportClient {
  #private;
  readonly kv: KvClient;
  readonly lease: LeaseClient;
  readonly cluster: ClusterClient;
  readonly maintenance: MaintenanceClient;
  readonly diagnostics: DiagnosticsClient;
  readonly auth: AuthClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly chance: Random;
  readonly endpoints: readonly string[];
  readonly unavailableEndpoints: () => readonly UnavailableEndpoint[];
  protected readonly tokens: Tokens;
  constructor({ endpoints, transportAt, credentials, onClose, ...given }: TransportClientOptions);
  watch(request: WatchRequest, options?: WatchOptions): Watcher;
  requestProgress(options?: Pick<WatchOptions, "requireLeader" | "endWithoutLeader">): void;
  close(): void;
}
interface QueuePosition {
  readonly createRevision: number;
  readonly value: Uint8Array;
  readonly isFirst: boolean;
  readonly header: ResponseHeader;
}
declare class Contender {
  #private;
  readonly key: Uint8Array;
  constructor(client: TransportClient, name: Uint8Array, leaseId: bigint);
  enter(value: Uint8Array, signal?: AbortSignal, retry?: RetryPolicy): Promise<QueuePosition>;
  waitForTurn({ createRevision }: QueuePosition, signal: AbortSignal, retry?: RetryPolicy): Promise<ResponseHeader>;
  leave(options?: {
    readonly signal?: AbortSignal;
    readonly timeoutMs?: number;
  }): Promise<void>;
  giveUp(error: unknown): Promise<never>;
}
interface Entry<Value = string> {
  readonly key: string;
  readonly value: Value;
  readonly revision: number;
  readonly created: number;
  readonly version: number;
  readonly lease: bigint;
}
interface Missing {
  readonly key: string;
  readonly value: undefined;
  readonly revision: 0;
  readonly created: 0;
  readonly version: 0;
  readonly lease: 0n;
}
type Reason = ErrorReason | Uncapitalize<keyof typeof Code> | "prefixQuotaExceeded" | "conflict" | "lost" | "invalidValue" | "closed";
type Outcome = "failed" | "unknown";
interface EtcdErrorOptions {
  readonly code?: number;
  readonly endpoint?: string | undefined;
  readonly outcome?: Outcome;
  readonly cause?: unknown;
  readonly unavailable?: readonly UnavailableEndpoint[];
}
declare class EtcdError extends Error {
  readonly name: string;
  readonly reason: Reason;
  readonly code: number;
  readonly endpoint: string | undefined;
  readonly outcome: Outcome;
  readonly unavailable: readonly UnavailableEndpoint[];
  static [Symbol.hasInstance](error: unknown): error is EtcdError;
  constructor(reason: Reason, message: string, { code, endpoint, outcome, cause, unavailable, }?: EtcdErrorOptions);
  toJSON(): object;
}
declare class ConflictError extends EtcdError {
  readonly name = "ConflictError";
  readonly current: Entry<unknown> | Missing;
  static [Symbol.hasInstance](error: unknown): error is ConflictError;
  constructor(current: Entry<unknown> | Missing);
}
interface Limits {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}
declare class Lease implements AsyncDisposable {
  #private;
  readonly id: bigint;
  readonly ttl: number;
  readonly signal: AbortSignal;
  revoke(limits?: Limits): Promise<void>;
  toJSON(): object;
  [Symbol.asyncDispose](): Promise<void>;
}
type Instead<Words extends Record<string, string>> = {
  readonly [Word in keyof Words]?: `use ${Words[Word]} instead` | undefined;
};
type Key = string | Uint8Array;
interface Keys {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}
declare const everything: Keys;
declare function prefix(start: Key): Keys;
declare function range(from: Key, to?: Key): Keys;
interface Codec<Read, Written = Read> {
  encode(value: Written): Uint8Array;
  decode(bytes: Uint8Array): Read;
}
declare const text: Codec<string, string | Uint8Array>;
declare const bytes: Codec<Uint8Array, string | Uint8Array>;
declare function json<Value>(): Codec<Value>;
declare function json<Read, Written>(schema: StandardSchema<Written, Read>): Codec<Read, Written>;
interface StandardSchema<Input, Output> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: {
      readonly input: Input;
      readonly output: Output;
    } | undefined;
  };
}
type SchemaResult<Output> = {
  readonly value: Output;
  readonly issues?: undefined;
} | {
  readonly issues: readonly SchemaIssue[];
};
interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | {
    readonly key: PropertyKey;
  })[] | undefined;
}
declare class InvalidValueError extends EtcdError {
  readonly key: string;
  readonly fullKey: string;
  readonly revision: number;
  static [Symbol.hasInstance](error: unknown): error is InvalidValueError;
}
interface InvalidValueOptions {
  readonly onInvalid?: ((error: InvalidValueError) => unknown) | undefined;
}
interface ReadOptions {
  readonly revision?: number | undefined;
  readonly serializable?: boolean | undefined;
}
interface ListOptions extends ReadOptions {
  readonly limit?: number | undefined;
  readonly sort?: "key" | "value" | "created" | "revision" | "version" | undefined;
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
}
interface WriteOptions {
  readonly lease?: {
    readonly id: bigint;
  } | bigint | undefined;
  readonly keepLease?: boolean | undefined;
  readonly previous?: boolean | undefined;
}
interface PutResult {
  readonly revision: number;
}
interface DeleteResult {
  readonly revision: number;
  readonly deleted: number;
}
type Found<Value> = Entry<Value> | Missing;
interface Facts<Written> extends Instead<{
  modRevision: "revision";
  createRevision: "created";
}> {
  readonly value?: Written | undefined;
  readonly revision?: number | undefined;
  readonly created?: number | undefined;
  readonly version?: number | undefined;
  readonly lease?: {
    readonly id: bigint;
  } | bigint | undefined;
}
type Condition<Written> = (Facts<Written> & {
  readonly key: Key | Keys;
  readonly exists?: boolean | undefined;
  readonly not?: Facts<Written> | undefined;
  readonly above?: Facts<Written> | undefined;
  readonly below?: Facts<Written> | undefined;
}) | {
  readonly holding: Claim;
};
interface Claim {
  readonly claim: {
    readonly key: Uint8Array;
    readonly created: number;
  };
}
type Step<Written> = ({
  readonly get: Key;
} & ReadOptions) | ({
  readonly list: Keys;
} & ListOptions) | ({
  readonly count: Keys;
} & ReadOptions) | ({
  readonly put: Key;
  readonly value: Written;
} & WriteOptions & Instead<{
  ttl: "lease";
}>) | {
  readonly delete: Key | Keys;
  readonly previous?: boolean | undefined;
} | {
  readonly txn: Txn<Written>;
};
interface Txn<Written> {
  readonly if?: readonly Condition<Written>[] | undefined;
  readonly do?: readonly Step<Written>[] | undefined;
  readonly else?: readonly Step<Written>[] | undefined;
  readonly holding?: Claim | undefined;
}
interface TxnOptions extends Limits {
  readonly holding?: Claim | undefined;
}
type TxnResult<Read, Done extends Txn<unknown>> = {
  readonly succeeded: true;
  readonly revision: number;
  readonly results: ResultsOf<Read, Done["do"]>;
} | ("if" extends keyof Done ? {
  readonly succeeded: false;
  readonly revision: number;
  readonly results: ResultsOf<Read, Done["else"]>;
} : never);
type ResultsOf<Read, Steps> = Steps extends readonly unknown[] ? {
  readonly [Index in keyof Steps]: ResultOf<Read, Steps[Index]>;
} : readonly [
];
type ResultOf<Read, Done> = Done extends {
  readonly get: Key;
} ? Found<Read> : Done extends {
  readonly list: Keys;
  readonly keysOnly: true;
} ? readonly Entry<undefined>[] : Done extends {
  readonly list: Keys;
} ? readonly Entry<Read>[] : Done extends {
  readonly count: Keys;
} ? number : Done extends {
  readonly put: Key;
} ? PutResult & (Done extends {
  readonly previous: true;
} ? {
  readonly previous: Found<Read>;
} : unknown) : Done extends {
  readonly delete: infer Deleted;
} ? DeleteResult & (Done extends {
  readonly previous: true;
} ? {
  readonly previous: Deleted extends Keys ? readonly Entry<Read>[] : Found<Read>;
} : unknown) : Done extends {
  readonly txn: infer Inner extends Txn<unknown>;
} ? TxnResult<Read, Inner> : never;
interface AcquireOptions extends Limits {
  readonly ttl?: number | undefined;
  readonly timeoutMs?: number | undefined;
}
interface StoreWatchOptions extends InvalidValueOptions {
  readonly from?: number | undefined;
  readonly only?: "put" | "delete" | undefined;
  readonly previous?: boolean | undefined;
  readonly progress?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}
interface Changes<Value> {
  readonly revision: number;
  readonly events: readonly Change<Value>[];
  readonly gap: boolean;
}
type Change<Value> = (({
  readonly type: "put";
} & Entry<Value>) | ({
  readonly type: "delete";
} & Missing)) & {
  readonly previous?: Entry<Value>;
};
declare class Watch<Value> implements AsyncIterableIterator<Changes<Value>, undefined> {
  #private;
  readonly ready: Promise<void>;
  next(): Promise<IteratorResult<Changes<Value>, undefined>>;
  first(): Promise<Changes<Value>>;
  close(): void;
  return(): Promise<IteratorResult<Changes<Value>, undefined>>;
  [Symbol.asyncIterator](): this;
  [Symbol.asyncDispose](): Promise<void>;
}
interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}
interface KeyChange {
  readonly key: Uint8Array;
  readonly before: KeyValue | undefined;
  readonly after: KeyValue | undefined;
}
interface Revisions {
  readonly from: bigint;
  readonly to?: bigint;
}
declare function changesBetween(kv: Pick<KvClient, "range">, range: KeyRange, { from, to }: Revisions): AsyncGenerator<KeyChange, void, undefined>;
interface UndoResult {
  readonly restored: number;
  readonly refused: number;
  readonly expired: number;
}
declare function undoChanges({ kv, lease }: {
  readonly kv: Pick<KvClient, "txn">;
  readonly lease: Pick<LeaseClient, "list">;
}, changes: AsyncIterable<KeyChange> | Iterable<KeyChange>): Promise<UndoResult>;
type Place = QueuePosition;
type ContestOptions = AcquireOptions;
type WatchFrom = StoreWatchOptions;
type Undone = UndoResult;
declare class RpcError extends Error {
  readonly name = "RpcError";
  readonly code: number;
  readonly detail: string;
  constructor(code: number, detail: string, options?: ErrorOptions);
}
declare function statusText(code: number, detail: string): string;
interface RolePermissions {
  readonly role: string;
  readonly permissions: readonly Permission$1[];
}
declare function allowingRoles(roles: readonly RolePermissions[], access: "read" | "write", keys: {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}): readonly string[] | undefined;
interface Timing {
  readonly perSecond: number;
  readonly p50Ms: number | undefined;
  readonly p99Ms: number | undefined;
}
interface Load {
  readonly timeMs: number;
  readonly durationMs: number;
  readonly requestsPerSecond: number;
  readonly reads: Timing;
  readonly writes: Timing;
  readonly syncs: Timing;
  readonly watchEventsPerSecond: number;
  readonly leaderChanges: number;
  readonly watchers: number;
  readonly laggingWatchers: number;
  readonly sizeBytes: number;
  readonly quotaBytes: number;
}
declare function loadHistory(client: Pick<TransportClient, "diagnostics">, endpoint: string, options?: CallOptions): Promise<Load[]>;
interface ClientIdentity {
  readonly address: string;
  readonly user: string;
}
interface BusyClient extends ClientIdentity {
  readonly requestsPerSecond: number;
  readonly requestsLastMinute: number;
  readonly methods: readonly string[];
}
interface HotPrefix {
  readonly prefix: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly requestsLastMinute: number;
}
interface HotKey extends Omit<HotPrefix, "prefix"> {
  readonly key: string;
}
interface WatchingClient extends ClientIdentity {
  readonly member: string;
  readonly watchers: number;
  readonly laggingWatchers: number;
  readonly key: string;
  readonly revisionsBehind: number;
}
interface SlowRequest extends ClientIdentity {
  readonly member: string;
  readonly method: string;
  readonly key: string;
  readonly tookMs: number;
  readonly ageMs: number;
}
interface MemberLoad extends Load {
  readonly memberId: bigint;
  readonly name: string;
  readonly isLeader: boolean;
}
interface Activity {
  readonly members: readonly MemberLoad[];
  readonly clients: readonly BusyClient[];
  readonly prefixes: readonly HotPrefix[];
  readonly [keys: `keys${string}`]: readonly HotKey[];
  readonly watchers: readonly WatchingClient[];
  readonly slowRequests: readonly SlowRequest[];
}
type ActivityResponse = Omit<ActivityResponse$1, "keys" | "leasesWithoutKeys" | "watchers"> & Partial<ActivityResponse$1>;
declare function mergeActivity(responses: readonly ActivityResponse[]): Activity & {
  readonly keys: readonly HotKey[];
};
interface ClientCount extends ClientIdentity {
  readonly count: number;
}
interface LeaseHolder extends ClientIdentity {
  readonly ageMs: number;
}
declare function leaseHolders(client: Pick<TransportClient, "diagnostics">, endpoints: readonly string[], leases: readonly bigint[], options?: CallOptions): Promise<Map<bigint, LeaseHolder>>;
interface CertificateFacts {
  readonly flag: string;
  readonly file: string;
  readonly expiryMs: number;
}
interface MemberFacts {
  readonly id: bigint;
  readonly clusterId?: bigint | undefined;
  readonly report?: ReportResponse;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly peers?: readonly ReportedPeer[];
  readonly leaderChanges?: number | undefined;
  readonly syncMs?: number | undefined;
  readonly syncs?: {
    readonly count: number;
    readonly totalMs: number;
  };
  readonly clockOffset?: {
    readonly minMs: number;
    readonly maxMs: number;
  } | undefined;
  readonly quotaBytes?: number | undefined;
  readonly countedBytes: number;
  readonly inUseBytes: number;
  readonly disks?: readonly ReportedDisk[];
  readonly keys?: number;
  readonly clientWatchersMax?: number;
  readonly revision: number;
  readonly compactRevision?: number;
  readonly alarms: readonly ReportedAlarm[];
  readonly certificates?: readonly CertificateFacts[];
  readonly isV2Open?: boolean | undefined;
}
interface HttpPage {
  readonly status: number;
  readonly text: string;
  readonly dateMs?: number | undefined;
  readonly certificateExpiryMs?: number | undefined;
}
type FetchPage = (endpoint: string, request: {
  readonly path: string;
  readonly body?: string;
  readonly timeoutMs: number;
}) => Promise<HttpPage>;
interface ExaminedMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
  readonly leaderRank?: number;
  readonly site?: string;
  readonly endpoint: string | undefined;
  readonly phase?: string;
  readonly facts: MemberFacts | undefined;
  readonly earlier: MemberFacts | undefined;
}
interface ClusterFacts {
  readonly members: readonly ExaminedMember[];
  readonly isListed: boolean;
  readonly clientCertificates: readonly CertificateFacts[];
  readonly nowMs: number;
}
interface Remedy {
  readonly purpose: "compact" | "defragment" | "disarm" | "findLargeKeys" | "moveLeader" | "previewLeases" | "promote" | "pruneLeases" | "removeLost" | "removeVoter" | "showLoad" | "showStatus" | "updatePeerUrls";
  readonly args: readonly string[];
  readonly endpoint: string;
  readonly keptRevisions?: number;
}
interface SpaceFigures {
  readonly countedBytes: number;
  readonly quotaBytes: number;
  readonly historyBytes: number | undefined;
  readonly cause: "liveKeys" | "history" | "leases" | "freePages" | "unknown" | "none";
}
interface LimitedPrefix {
  readonly prefix: string;
  readonly usedBytes: number;
  readonly limitBytes: number;
}
interface ExpiringCertificate extends CertificateFacts {
  readonly member: ExaminedMember | undefined;
}
type Problem = {
  readonly kind: "noLeader";
  readonly quorum: number | undefined;
} | {
  readonly kind: "unreachable";
  readonly spare: number | undefined;
  readonly replaceFirst?: readonly ExaminedMember[];
} | {
  readonly kind: "otherCluster";
  readonly clusterId: bigint;
  readonly others: readonly {
    readonly id: bigint;
    readonly urls: readonly string[];
  }[];
} | {
  readonly kind: "partitioned";
} | {
  readonly kind: "brokenLink";
} | {
  readonly kind: "loopbackPeerUrl";
} | {
  readonly kind: "peerUrlMismatch";
} | {
  readonly kind: "frequentElections";
  readonly leaderChanges: number;
} | {
  readonly kind: "slowDisk";
  readonly syncMs: number;
} | {
  readonly kind: "coldReads";
} | {
  readonly kind: "diskSpace";
  readonly path: string;
  readonly freeBytes: number;
} | {
  readonly kind: "clockSkew";
  readonly aheadMs: number;
} | {
  readonly kind: "lagging";
  readonly entries: number;
} | ({
  readonly kind: "fillingUp";
} & SpaceFigures) | ({
  readonly kind: "noSpace";
  readonly clearsItself: boolean;
} & SpaceFigures) | {
  readonly kind: "prefixFillingUp" | "prefixFull";
  readonly prefixes: readonly LimitedPrefix[];
} | {
  readonly kind: "prefixRulesDiffer";
} | {
  readonly kind: "prefixRulesUnenforced";
} | {
  readonly kind: "neverCompacted";
  readonly revision: number;
  readonly historyBytes: number | undefined;
} | {
  readonly kind: "leakedLeases";
  readonly count: number;
  readonly clients: readonly ClientCount[];
} | {
  readonly kind: "leakedWatchers";
  readonly count: number;
  readonly clients: readonly ClientCount[];
} | {
  readonly kind: "corrupt";
} | {
  readonly kind: "corruptDatabase";
} | {
  readonly kind: "diverged";
  readonly evidence: "revision" | "hash" | "compaction";
} | {
  readonly kind: "missingVoters";
  readonly voters: number;
  readonly configured: number;
} | {
  readonly kind: "certificateExpiry";
  readonly certificates: readonly ExpiringCertificate[];
} | {
  readonly kind: "evenVoters";
  readonly voters: number;
} | {
  readonly kind: "siteMajority";
  readonly site: string;
} | {
  readonly kind: "openV2";
} | {
  readonly kind: "weakPeerPort";
};
type Finding = Problem & {
  readonly severity: "warning" | "critical";
  readonly members: readonly ExaminedMember[];
  readonly remedies: readonly Remedy[];
};
interface SkippedCheck {
  readonly kind: Problem["kind"];
  readonly members: readonly ExaminedMember[];
  readonly error?: Error;
}
interface DiagnoseOptions {
  readonly timeoutMs?: number;
  readonly endpointsOf?: (member: Member$1) => readonly string[];
  readonly fetchPage?: FetchPage;
  readonly probesDisks?: boolean;
  readonly fetchesDetails?: boolean;
  readonly comparesHashes?: boolean;
  readonly clientCertificates?: readonly CertificateFacts[];
}
interface Diagnosis extends ClusterFacts {
  readonly verdict: "healthy" | "warning" | "critical" | "unknown";
  readonly findings: readonly Finding[];
  readonly skipped: readonly SkippedCheck[];
  readonly notReady?: readonly {
    readonly endpoint: string;
    readonly phase: string;
  }[];
  readonly failures: readonly {
    readonly endpoint: string;
    readonly error: Error;
    readonly hasResponded: boolean;
  }[];
}
declare function diagnose(client: TransportClient, options?: DiagnoseOptions): Promise<Diagnosis>;
declare const FILLING_UP_SHARE = 0.8;
interface UsageOptions extends CallOptions {
  readonly onProgress?: (keysRead: number, keysTotal: number) => void;
}
declare function usageOf(client: {
  readonly diagnostics: Pick<DiagnosticsClient, "usage">;
  readonly kv: Pick<KvClient, "range">;
}, request: UsageRequestInit, options?: UsageOptions): Promise<UsageResponse>;
type HistoryClient = Pick<TransportClient, "kv" | "watch" | "clock">;
declare function historyOf(client: HistoryClient, range: KeyRange): AsyncGenerator<Event, void, undefined>;
interface SessionOptions extends Pick<CallOptions, "signal"> {
  readonly ttlSeconds?: bigint;
  readonly leaseId?: bigint;
}
declare class Session {
  #private;
  readonly client: TransportClient;
  private constructor();
  static open(client: TransportClient, settings?: SessionOptions): Promise<Session>;
  get leaseId(): bigint;
  get live(): boolean;
  get lost(): AbortSignal;
  get done(): Promise<Error | undefined>;
  orphan(): void;
  close(limits?: Pick<CallOptions, "signal" | "timeoutMs">): Promise<void>;
  run<Result>(work: (signal: AbortSignal) => Promise<Result>, signal: AbortSignal | undefined, timeoutMs?: number): Promise<Result>;
}
declare class Mutex {
  #private;
  constructor(session: Session, name: Uint8Array);
  get key(): Uint8Array;
  get createRevision(): number | undefined;
  get header(): ResponseHeader | undefined;
  isOwner(): CompareInit;
  lock(options?: Pick<CallOptions, "signal" | "timeoutMs">): Promise<void>;
  tryLock(options?: Pick<CallOptions, "signal" | "timeoutMs">): Promise<boolean>;
  unlock(options?: Pick<CallOptions, "signal" | "timeoutMs">): Promise<void>;
}
type LeaderKey = Pick<LeaderKey$1, "key" | "rev" | "lease">;
declare function proclaim(client: TransportClient, { key, rev, lease }: LeaderKey, value: Uint8Array, options?: CallOptions): Promise<ResponseHeader>;
declare function resign(client: TransportClient, { key, rev }: Omit<LeaderKey, "lease">, options?: CallOptions): Promise<ResponseHeader>;
declare class Election {
  #private;
  constructor(session: Session, name: Uint8Array);
  get key(): Uint8Array;
  get createRevision(): number | undefined;
  get header(): ResponseHeader | undefined;
  campaign(value: Uint8Array, options?: Pick<CallOptions, "signal" | "timeoutMs">): Promise<void>;
  proclaim(value: Uint8Array, options?: Pick<CallOptions, "signal" | "timeoutMs">): Promise<void>;
  resign(options?: Pick<CallOptions, "signal" | "timeoutMs">): Promise<void>;
}
declare function leaderOf(client: TransportClient, name: Uint8Array, options?: CallOptions): Promise<RangeResponse>;
declare function observeLeaders(client: TransportClient, name: Uint8Array, options?: Pick<CallOptions, "signal">, range?: (request: RangeRequestInit) => Promise<RangeResponse>): AsyncGenerator<RangeResponse, never>;
interface Status {
  readonly version: string;
  readonly memberId: bigint;
  readonly leaderId: bigint;
  readonly isLearner: boolean;
  readonly sizeBytes: number;
  readonly usedBytes: number;
  readonly revision: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly appliedIndex: number;
  readonly errors: readonly string[];
}
interface Alarm {
  readonly memberId: bigint;
  readonly type: "noSpace" | "corrupt";
}
declare class Maintenance {
  #private;
  status(endpoint?: string, limits?: Limits): Promise<Status>;
  alarms(limits?: Limits): Promise<Alarm[]>;
  disarm(alarm: Alarm, limits?: Limits): Promise<void>;
  defragment(endpoint?: string, limits?: Limits): Promise<void>;
  moveLeader(memberId: bigint, limits?: Limits): Promise<void>;
  snapshot(endpoint?: string, options?: Pick<Limits, "signal">): AsyncGenerator<Uint8Array, void, undefined>;
}
interface Member {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}
declare class Members {
  #private;
  list(limits?: Limits): Promise<Member[]>;
  add(peerUrls: string | readonly string[], options?: Limits & {
    readonly learner?: boolean;
  }): Promise<Member>;
  remove(id: bigint, limits?: Limits): Promise<void>;
  update(id: bigint, peerUrls: string | readonly string[], limits?: Limits): Promise<void>;
  promote(id: bigint, limits?: Limits): Promise<void>;
}
interface Permission {
  readonly keys: Key | Keys;
  readonly access: "read" | "write" | "readwrite";
}
declare class Roles {
  #private;
  list(limits?: Limits): Promise<string[]>;
  add(name: string, limits?: Limits): Promise<void>;
  remove(name: string, limits?: Limits): Promise<void>;
  permissions(name: string, limits?: Limits): Promise<Permission[]>;
  grant(name: string, permission: Permission, limits?: Limits): Promise<void>;
  revoke(name: string, keys: Key | Keys, limits?: Limits): Promise<void>;
}
declare class Leadership<Written = string | Uint8Array> implements Claim, AsyncDisposable {
  #private;
  readonly revision: number;
  readonly signal: AbortSignal;
  readonly claim: Claim["claim"];
  proclaim(value: Written, limits?: Limits): Promise<void>;
  resign(limits?: Limits): Promise<void>;
  toJSON(): object;
  [Symbol.asyncDispose](): Promise<void>;
}
interface ListingOptions extends ListOptions, Limits {
  readonly onInvalid?: InvalidValueOptions["onInvalid"];
}
declare class Listing<Value> implements AsyncIterable<Entry<Value>> {
  #private;
  get revision(): number | undefined;
  [Symbol.asyncIterator](): AsyncGenerator<Entry<Value>, void, undefined>;
  all(): Promise<Entry<Value>[]>;
}
interface Staleness {
  readonly reason: "disconnected" | "noLeader" | "catchingUp" | "failed" | "closed";
  readonly sinceMs: number;
  readonly error: EtcdError | undefined;
}
interface LiveOptions extends Limits, InvalidValueOptions {
}
declare class LiveMap<Value> implements ReadonlyMap<string, Value>, AsyncDisposable {
  #private;
  get revision(): number;
  get stale(): Staleness | undefined;
  get signal(): AbortSignal;
  get size(): number;
  get(key: string): Value | undefined;
  has(key: string): boolean;
  keys(): MapIterator<string>;
  values(): MapIterator<Value>;
  entries(): MapIterator<[
    string,
    Value
  ]>;
  [Symbol.iterator](): MapIterator<[
    string,
    Value
  ]>;
  forEach(call: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void): void;
  entry(key: string): Found<Value>;
  toJSON(): Record<string, unknown>;
  changes(): AsyncIterableIterator<Changes<Value>, undefined>;
  waitForRevision(revision: number, limits?: Limits): Promise<void>;
  reached(revision: number, limits?: Limits): Promise<void>;
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}
declare class Lock implements Claim, AsyncDisposable {
  #private;
  readonly revision: number;
  readonly signal: AbortSignal;
  readonly claim: Claim["claim"];
  unlock(limits?: Limits): Promise<void>;
  toJSON(): object;
  [Symbol.asyncDispose](): Promise<void>;
}
interface GetOptions extends ReadOptions, Limits {
}
interface PutOptions extends WriteOptions, Guards, Limits {
  readonly ttl?: number | undefined;
}
interface DeleteOptions extends Guards, Limits {
  readonly previous?: boolean | undefined;
}
interface DeleteAllOptions extends Pick<Guards, "holding">, Limits {
  readonly previous?: boolean | undefined;
}
interface Guards {
  readonly ifRevision?: number;
  readonly holding?: Claim | undefined;
}
declare class Transaction<Read = string, Written = string | Uint8Array> {
  #private;
  at(prefix: Key): Transaction<Read, Written>;
  at<InnerRead, InnerWritten>(prefix: Key, codec: Codec<InnerRead, InnerWritten>): Transaction<InnerRead, InnerWritten>;
  get(key: Key): Promise<Found<Read>>;
  list(keys?: Keys): Promise<Entry<Read>[]>;
  put(key: Key, value: Written, options?: Omit<WriteOptions, "previous">): void;
  delete(key: Key): void;
}
type TxnLiteral<Written, Request> = StrictTxn<Written> | (Request extends never ? Request : never);
interface StrictTxn<Written> extends Pick<Txn<Written>, "holding">, Instead<{
  compare: "if";
  then: "do";
  success: "do";
  failure: "else";
}> {
  readonly if?: readonly OneOf<Condition<Written>>[] | undefined;
  readonly do?: readonly StrictStep<Written>[] | undefined;
  readonly else?: readonly StrictStep<Written>[] | undefined;
}
type StrictStep<Written> = OneOf<Exclude<Step<Written>, {
  readonly txn: unknown;
}> | {
  readonly txn: StrictTxn<Written>;
} | (Extract<Step<Written>, {
  readonly put: unknown;
}> & Omit<Entry, "value" | "lease">)> & Instead<{
  prevKv: "previous";
  ifRevision: "if";
}>;
type OneOf<Union, All = Union> = Union extends unknown ? Union & {
  readonly [Name in Exclude<NamesOf<All>, keyof Union>]?: undefined;
} : never;
type NamesOf<Union> = Union extends unknown ? keyof Union : never;
interface UpdateOptions extends Pick<Guards, "holding">, Limits {
  readonly lease?: WriteOptions["lease"];
}
type Updater<Read, Written> = (value: Read | undefined, entry: Found<Read>) => Written | undefined | Promise<Written | undefined>;
declare class Store<Read = string, Written = string | Uint8Array> {
  #private;
  at(prefix: Key): Store<Read, Written>;
  at<InnerRead, InnerWritten>(prefix: Key, codec: Codec<InnerRead, InnerWritten>): Store<InnerRead, InnerWritten>;
  get(key: Key, options?: GetOptions): Promise<Found<Read>>;
  exists(key: Key, options?: GetOptions): Promise<boolean>;
  put(key: Key, value: Written, options: PutOptions & {
    readonly previous: true;
  }): Promise<PutResult & {
    readonly previous: Found<Read>;
  }>;
  put(key: Key, value: Written, options?: PutOptions): Promise<PutResult>;
  delete(key: Key, options: DeleteOptions & {
    readonly previous: true;
  }): Promise<DeleteResult & {
    readonly previous: Found<Read>;
  }>;
  delete(key: Key, options?: DeleteOptions): Promise<DeleteResult>;
  update(key: Key, change: Updater<Read, Written>, options?: UpdateOptions): Promise<Found<Read>>;
  list(keys: Keys | undefined, options: ListingOptions & {
    readonly keysOnly: true;
  }): Listing<undefined>;
  list(keys?: Keys, options?: ListingOptions): Listing<Read>;
  count(keys?: Keys, options?: ReadOptions & Limits): Promise<number>;
  deleteAll(keys: Keys, options: DeleteAllOptions & {
    readonly previous: true;
  }): Promise<DeleteResult & {
    readonly previous: readonly Entry<Read>[];
  }>;
  deleteAll(keys: Keys, options?: DeleteAllOptions): Promise<DeleteResult>;
  watch(keys?: Key | Keys, options?: StoreWatchOptions): Watch<Read>;
  live(keys?: Keys, options?: LiveOptions): Promise<LiveMap<Read>>;
  txn<const Request extends Txn<Written>>(request: TxnLiteral<Written, Request>, options?: TxnOptions): Promise<TxnResult<Read, Request>>;
  transact<Result>(work: (tx: Transaction<Read, Written>) => Promise<Result>, options?: TxnOptions): Promise<Result>;
  within<Result>(limits: Limits, work: (signal: AbortSignal) => Promise<Result>): Promise<Result>;
  lease(ttl: number, limits?: Limits): Promise<Lease>;
  claim(key: Key, lease: Lease, revision: number): Claim;
  lock(name: Key, options?: AcquireOptions): Promise<Lock>;
  tryLock(name: Key, options?: AcquireOptions): Promise<Lock | undefined>;
  campaign(name: Key, value: Written, options?: AcquireOptions): Promise<Leadership<Written>>;
  leader(name: Key, limits?: Limits): Promise<Found<Read>>;
  leaders(name: Key, options?: Pick<Limits, "signal"> & InvalidValueOptions): AsyncIterable<Entry<Read>>;
}
declare class Users {
  #private;
  list(limits?: Limits): Promise<string[]>;
  add(name: string, password?: string, limits?: Limits): Promise<void>;
  remove(name: string, limits?: Limits): Promise<void>;
  setPassword(name: string, password: string, limits?: Limits): Promise<void>;
  roles(name: string, limits?: Limits): Promise<string[]>;
  grant(name: string, role: string, limits?: Limits): Promise<void>;
  revoke(name: string, role: string, limits?: Limits): Promise<void>;
}
interface TimeToLive {
  readonly left: number;
  readonly granted: number;
  readonly keys: readonly string[];
}
declare class EtcdBase extends Store {
  #private;
  readonly members: Members;
  readonly maintenance: Maintenance;
  readonly users: Users;
  readonly roles: Roles;
  timeToLive(lease: {
    readonly id: bigint;
  } | bigint, limits?: Limits): Promise<TimeToLive | undefined>;
  revoke(lease: {
    readonly id: bigint;
  } | bigint, limits?: Limits): Promise<void>;
  setAuthentication(on: boolean, limits?: Limits): Promise<void>;
  compact(revision: number, options?: Limits & {
    readonly physical?: boolean;
  }): Promise<void>;
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
declare class Barrier {
  #private;
  constructor(store: Store, count: number);
  wait(options?: AcquireOptions): Promise<void>;
}
type Picker<Value> = (entries: readonly Entry<Value>[]) => Entry<Value>;
declare function roundRobin<Value>(): Picker<Value>;
declare function weighted<Value>(weightOf: (value: Value) => number): Picker<Value>;
declare function leastLoaded<Value>(loadOf: (value: Value) => number): Picker<Value>;
interface ReleaseOptions extends Limits {
  readonly reason?: unknown;
  readonly delaySeconds?: number | undefined;
}
declare class Task<Value> implements Claim, AsyncDisposable {
  #private;
  readonly id: string;
  readonly value: Value;
  readonly attempt: number;
  readonly revision: number;
  readonly signal: AbortSignal;
  readonly claim: Claim["claim"];
  done(options?: Limits): Promise<void>;
  release(options?: ReleaseOptions): Promise<void>;
  giveBack(options?: ReleaseOptions): Promise<void>;
  deadLetter(reason: unknown, options?: Limits): Promise<void>;
  toJSON(): object;
  [Symbol.asyncDispose](): Promise<void>;
}
interface WorkOptions {
  readonly concurrency?: number | undefined;
  readonly ttl?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}
interface QueueOptions extends InvalidValueOptions {
  readonly maxAttempts?: number | undefined;
  readonly retryDelaySeconds?: number | ((attempt: number) => number) | undefined;
}
interface AddOptions extends Pick<PutOptions, "holding" | "ttl" | "lease">, Limits {
  readonly delaySeconds?: number | undefined;
}
interface QueueCounts {
  readonly ready: number;
  readonly delayed: number;
  readonly held: number;
  readonly dead: number;
}
interface DeadLetter<Value> {
  readonly id: string;
  readonly value: Value | undefined;
  readonly text: string;
  readonly reason: string;
}
declare class Queue<Read, Written> {
  #private;
  constructor(store: Store<Read, Written>, options?: QueueOptions);
  add(value: Written, options?: AddOptions): Promise<any>;
  take(options?: AcquireOptions): Promise<Task<Read>>;
  work(handler: (task: Task<Read>) => unknown, options?: WorkOptions): Promise<void>;
  count(limits?: Limits): Promise<QueueCounts>;
  deadLetters(limits?: Limits): Promise<DeadLetter<Read>[]>;
  requeue(id: string, limits?: Limits): Promise<boolean>;
  discard(id: string, limits?: Limits): Promise<boolean>;
}
interface Permit extends Lease, Claim {
  readonly revision: number;
}
declare class Semaphore {
  #private;
  constructor(store: Store, permits: number);
  acquire(options?: AcquireOptions): Promise<Permit>;
}
declare class Registration implements AsyncDisposable {
  #private;
  readonly signal: AbortSignal;
  deregister(limits?: Limits): Promise<void>;
  withdraw(limits?: Limits): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
declare class Services<Read, Written> {
  #private;
  constructor(store: Store<Read, Written>);
  register(name: string, value: Written, options?: AcquireOptions): Promise<Registration>;
  discover(pick?: Picker<Read>, options?: LiveOptions): Promise<Discovery<Read>>;
}
declare class Discovery<Value> implements AsyncDisposable {
  #private;
  readonly services: LiveMap<Value>;
  get stale(): Staleness | undefined;
  pick(): Entry<Value>;
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}
interface Message<Value> {
  readonly value: Value;
  readonly revision: number;
}
interface TopicOptions extends InvalidValueOptions {
  readonly from?: number | undefined;
  readonly consumer?: string | undefined;
  readonly reader?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}
interface PublishOptions extends Limits, Pick<PutOptions, "lease" | "holding"> {
  readonly ttl?: number | undefined;
}
declare class Topic<Read, Written> {
  #private;
  constructor(store: Store<Read, Written>);
  publish(value: Written, options?: PublishOptions): Promise<void>;
  read(options?: TopicOptions): AsyncGenerator<Message<Read>, void, undefined>;
}
interface ClientTlsOptions {
  readonly ca?: string | Uint8Array | undefined;
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  readonly serverName?: string | undefined;
  readonly skipVerify?: boolean | undefined;
  readonly authorities?: string | Uint8Array | undefined;
  readonly certificate?: string | Uint8Array | undefined;
}
interface Endpoint {
  readonly text: string;
  readonly tls: boolean | undefined;
  readonly host: string;
  readonly port: number;
  readonly path: string | undefined;
}
declare function parseEndpoint(text: string): Endpoint;
interface TlsOptions extends ClientTlsOptions {
  readonly onlyOnRequest?: boolean | undefined;
}
declare function isSecure(endpoint: Endpoint, tls: TlsOptions | undefined): boolean;
interface ConnectionEvent {
  readonly endpoint: string;
  readonly state: "connecting" | "connected" | "failed";
}
interface ClientOptions$1 {
  readonly endpoints: readonly string[];
  readonly tls?: TlsOptions | undefined;
  readonly credentials?: Credentials | undefined;
  readonly dialTimeoutMs?: number | undefined;
  readonly keepalive?: {
    readonly intervalMs: number;
    readonly timeoutMs: number;
  } | undefined;
  readonly healthChecks?: boolean | undefined;
  readonly maxSendBytes?: number | undefined;
  readonly maxReceiveBytes?: number | undefined;
  readonly logger?: Logger | undefined;
  readonly onRetry?: ((attempt: FailedAttempt) => void) | undefined;
  readonly onLog?: ((text: string) => void) | undefined;
  readonly onConnection?: ((event: ConnectionEvent) => void) | undefined;
  readonly clock?: Clock | undefined;
}
declare class Client$1 extends TransportClient {
  static connect(options: ClientOptions$1): Promise<Client$1>;
  static create(options: ClientOptions$1): Client$1;
}
interface CallReport {
  readonly path: string;
  readonly endpoint: string;
  readonly durationMs: number;
  readonly code: number;
}
interface ProbeOptions {
  readonly tls?: TlsOptions | undefined;
  readonly signal: AbortSignal;
}
declare function probeEndpoint(text: string, options: ProbeOptions): Promise<EndpointProblem | undefined>;
type WithoutHosts<Options> = Options & ({
  readonly endpoints: {};
} | Instead<{
  hosts: "endpoints";
}>);
interface EtcdOptions$1 extends Partial<Omit<ClientOptions$1, "endpoints">> {
  readonly endpoints?: string | readonly string[] | undefined;
  readonly timeoutMs?: number | undefined;
}
declare class Etcd$1 extends EtcdBase {
  constructor(target?: string | readonly string[] | WithoutHosts<EtcdOptions$1> | TransportClient);
}
declare namespace index_d$3 {
  export { AuthClient, Barrier, Client$1 as Client, ClusterClient, CompactedError, ConflictError, Contender, DiagnosticsClient, Discovery, Election, Etcd$1 as Etcd, EtcdError, FILLING_UP_SHARE, GrpcError, InvalidValueError, KvClient, Leadership, Lease, LeaseClient, LeaseExpiredError, Listing, LiveMap, Lock, Maintenance, MaintenanceClient, Members, Mutex, Queue, Registration, Roles, RpcError, Semaphore, Services, Session, Store, Task, Topic, Transaction, TransportClient, Users, Watch, allowingRoles, bytes, changesBetween, diagnose, everything, historyOf, isSecure, json, leaderOf, leaseHolders, leastLoaded, loadHistory, mergeActivity, observeLeaders, parseEndpoint, prefix, prefixEnd, probeEndpoint, proclaim, range, resign, roundRobin, statusText, text, undoChanges, usageOf, weighted };
  export type { AcquireOptions, Activity, AddOptions, Alarm, BusyClient, CallOptions, CallReport, CallTrace, CertificateFacts, Change, Changes, Claim, ClientIdentity, ClientOptions$1 as ClientOptions, Clock, ClusterFacts, Codec, Condition, ConnectionEvent, ContestOptions, Credentials, DeadLetter, DeleteAllOptions, DeleteOptions, DeleteResult, DiagnoseOptions, Diagnosis, Endpoint, EndpointProblem, Entry, EtcdOptions$1 as EtcdOptions, ExaminedMember, ExpiringCertificate, Facts, FailedAttempt, FetchPage, Finding, Found, GetOptions, Granted, HotPrefix, HttpPage, InvalidValueOptions, KeepAliveOptions, KeptLease, Key, KeyChange, KeyRange, Keys, LeaderKey, LeaseHolder, Limits, ListOptions, ListingOptions, LiveOptions, Load, Logger, Member, MemberFacts, MemberLoad, Message, Missing, Outcome, Permission, Permit, Picker, Place, ProbeOptions, Problem, PutOptions, PutResult, QueueCounts, QueueOptions, QueuePosition, Reason, ReleaseOptions, Remedy, Revisions, RolePermissions, SessionOptions, SkippedCheck, SlowRequest, SpaceFigures, Staleness, StandardSchema, Status, Step, StoreWatchOptions, StreamOptions, TimeToLive, Timer, Timing, TlsOptions, TopicOptions, TransportClientOptions, Txn, TxnOptions, TxnResult, UnavailableEndpoint, UndoResult, Undone, UpdateOptions, Updater, UsageOptions, WatchFrom, WatchOptions, WatchRequest, Watcher, WatchingClient, WorkOptions };
}
declare namespace index_d$2 {
  export { FILLING_UP_SHARE, diagnose, leaseHolders, loadHistory, mergeActivity, usageOf };
  export type { Activity, BusyClient, CertificateFacts, ClientCount, ClientIdentity, ClusterFacts, DiagnoseOptions, Diagnosis, ExaminedMember, ExpiringCertificate, FetchPage, Finding, HotKey, HotPrefix, HttpPage, LeaseHolder, LimitedPrefix, Load, MemberFacts, MemberLoad, Problem, Remedy, SkippedCheck, SlowRequest, SpaceFigures, Timing, UsageOptions, WatchingClient };
}
interface InstrumentOptions {
  readonly recordKeys?: boolean | undefined;
}
declare function instrument({ recordKeys }?: InstrumentOptions): () => void;
declare namespace index_d$1 {
  export { instrument };
  export type { InstrumentOptions };
}
interface ClientOptions {
  readonly endpoints?: readonly string[] | undefined;
  readonly credentials?: Credentials | undefined;
  readonly onEndpoint?: ((endpoint: string) => void) | undefined;
  readonly logger?: Logger | undefined;
  readonly onRetry?: ((attempt: FailedAttempt) => void) | undefined;
  readonly clock?: Clock | undefined;
}
declare class Client extends TransportClient {
  #private;
  static create(options?: ClientOptions): Client;
  private constructor();
  get endpoint(): string;
  setEndpoints(endpoints: readonly string[]): void;
  useEndpoints(endpoints: readonly string[]): void;
}
interface EtcdOptions extends ClientOptions {
  readonly timeoutMs?: number | undefined;
}
declare class Etcd extends EtcdBase {
  constructor(target?: WithoutHosts<EtcdOptions> | TransportClient);
}
declare namespace web_d {
  export { AuthClient, Barrier, Client, ClusterClient, CompactedError, ConflictError, Contender, DiagnosticsClient, Discovery, Election, Etcd, EtcdError, FILLING_UP_SHARE, GrpcError, InvalidValueError, KvClient, Leadership, Lease, LeaseClient, LeaseExpiredError, Listing, LiveMap, Lock, Maintenance, MaintenanceClient, Members, Mutex, Queue, Registration, Roles, RpcError, Semaphore, Services, Session, Store, Task, Topic, Transaction, TransportClient, Users, Watch, allowingRoles, bytes, changesBetween, diagnose, everything, historyOf, json, leaderOf, leaseHolders, leastLoaded, loadHistory, mergeActivity, observeLeaders, prefix, prefixEnd, proclaim, range, resign, roundRobin, statusText, text, undoChanges, usageOf, weighted };
  export type { AcquireOptions, Activity, AddOptions, Alarm, BusyClient, CallOptions, CertificateFacts, Change, Changes, Claim, ClientIdentity, ClientOptions, Clock, ClusterFacts, Codec, Condition, ContestOptions, Credentials, DeadLetter, DeleteAllOptions, DeleteOptions, DeleteResult, DiagnoseOptions, Diagnosis, EndpointProblem, Entry, EtcdOptions, ExaminedMember, ExpiringCertificate, Facts, FailedAttempt, FetchPage, Finding, Found, GetOptions, Granted, HotPrefix, HttpPage, InvalidValueOptions, KeepAliveOptions, KeptLease, Key, KeyChange, KeyRange, Keys, LeaderKey, LeaseHolder, Limits, ListOptions, ListingOptions, LiveOptions, Load, Logger, Member, MemberFacts, MemberLoad, Message, Missing, Outcome, Permission, Permit, Picker, Place, Problem, PutOptions, PutResult, QueueCounts, QueueOptions, QueuePosition, Reason, ReleaseOptions, Remedy, Revisions, RolePermissions, SessionOptions, SkippedCheck, SlowRequest, SpaceFigures, Staleness, StandardSchema, Status, Step, StoreWatchOptions, StreamOptions, TimeToLive, Timer, Timing, TopicOptions, TransportClientOptions, Txn, TxnOptions, TxnResult, UnavailableEndpoint, UndoResult, Undone, UpdateOptions, Updater, UsageOptions, WatchFrom, WatchOptions, WatchRequest, Watcher, WatchingClient, WorkOptions };
}
declare class ConfigError extends Error {
  readonly name = "ConfigError";
}
type UrlScheme = "http" | "https" | "unix" | "unixs";
interface EndpointUrl {
  readonly scheme: UrlScheme;
  readonly host: string;
  readonly hostname: string;
  readonly port: number;
  readonly path: string;
  readonly text: string;
}
declare const defaults: {
  StopGRPCServiceOnDefrag: boolean;
  TxnModeWriteWithSharedBuffer: boolean;
  InitialCorruptCheck: boolean;
  CompactHashCheck: boolean;
  LeaseCheckpoint: boolean;
  LeaseCheckpointPersist: boolean;
  SetMemberLocalAddr: boolean;
  FastLeaseKeepAlive: boolean;
  PriorityRequest: boolean;
};
type FeatureName = keyof typeof defaults;
type FeatureGates = Readonly<Partial<Record<FeatureName, boolean>>>;
interface ValueOfKind {
  string: string;
  bool: boolean;
  int: number;
  int64: number;
  uint: number;
  uint32: number;
  uint64: number;
  duration: number;
  urls: readonly EndpointUrl[];
  origins: readonly string[];
  strings: readonly string[];
  set: readonly string[];
  names: readonly string[];
  choice: string;
  gates: FeatureGates;
}
type FlagKind = keyof ValueOfKind;
type HelpGroup = "Member" | "Clustering" | "Discovery over the v3 API" | "Security" | "Auth" | "Monitoring and profiling" | "Logging" | "Tuning" | "v2 proxy" | "Flags of earlier releases" | "Unsafe";
interface RowOptions {
  readonly yaml?: readonly string[] | null;
  readonly yamlList?: boolean;
  readonly choices?: readonly string[];
  readonly secret?: boolean;
  readonly oldNameOf?: string;
  readonly gate?: keyof FeatureGates;
  readonly noEffect?: string;
}
interface FlagDefinition<Name extends string = string, Kind extends FlagKind = FlagKind> extends RowOptions {
  readonly name: Name;
  readonly kind: Kind;
  readonly default: string;
  readonly help: string;
}
declare const optionTable: readonly (((FlagDefinition<"force-new-cluster", "bool"> | FlagDefinition<"unsafe-no-fsync", "bool">) & {
  readonly group: HelpGroup;
}) | ((FlagDefinition<"auth-token", "string"> | FlagDefinition<"auth-token-ttl", "uint"> | FlagDefinition<"bcrypt-cost", "uint"> | FlagDefinition<"require-auth", "bool">) & {
  readonly group: HelpGroup;
}) | ((FlagDefinition<"audit-file", "string"> | FlagDefinition<"enable-log-rotation", "bool"> | FlagDefinition<"log-format", "string"> | FlagDefinition<"log-level", "string"> | FlagDefinition<"log-outputs", "set"> | FlagDefinition<"log-rotation-config-json", "string"> | FlagDefinition<"logger", "string">) & {
  readonly group: HelpGroup;
}) | ((FlagDefinition<"distributed-tracing-address", "string"> | FlagDefinition<"distributed-tracing-instance-id", "string"> | FlagDefinition<"distributed-tracing-sampling-rate", "int"> | FlagDefinition<"distributed-tracing-service-name", "string"> | FlagDefinition<"enable-distributed-tracing", "bool"> | FlagDefinition<"enable-pprof", "bool"> | FlagDefinition<"listen-metrics-urls", "urls"> | FlagDefinition<"metrics", "string">) & {
  readonly group: HelpGroup;
}) | ((FlagDefinition<"discovery-cacert", "string"> | FlagDefinition<"discovery-cert", "string"> | FlagDefinition<"discovery-dial-timeout", "duration"> | FlagDefinition<"discovery-endpoints", "set"> | FlagDefinition<"discovery-insecure-skip-tls-verify", "bool"> | FlagDefinition<"discovery-insecure-transport", "bool"> | FlagDefinition<"discovery-keepalive-time", "duration"> | FlagDefinition<"discovery-keepalive-timeout", "duration"> | FlagDefinition<"discovery-key", "string"> | FlagDefinition<"discovery-password", "string"> | FlagDefinition<"discovery-request-timeout", "duration"> | FlagDefinition<"discovery-token", "string"> | FlagDefinition<"discovery-user", "string">) & {
  readonly group: HelpGroup;
}) | ((FlagDefinition<"bootstrap-defrag-threshold-megabytes", "uint"> | FlagDefinition<"compact-hash-check-time", "duration"> | FlagDefinition<"compaction-batch-limit", "int"> | FlagDefinition<"compaction-sleep-interval", "duration"> | FlagDefinition<"corrupt-check-time", "duration"> | FlagDefinition<"downgrade-check-time", "duration"> | FlagDefinition<"enable-console", "bool"> | FlagDefinition<"enable-grpc-gateway", "bool"> | FlagDefinition<"feature-gates", "gates"> | FlagDefinition<"memory-mlock", "bool"> | FlagDefinition<"scrub-interval", "duration"> | FlagDefinition<"tls-processes", "uint"> | FlagDefinition<"warning-apply-duration", "duration"> | FlagDefinition<"warning-unary-request-duration", "duration"> | FlagDefinition<"watch-progress-notify-interval", "duration">) & {
  readonly group: HelpGroup;
}) | ((FlagDefinition<"advertise-client-urls", "urls"> | FlagDefinition<"auto-compaction-mode", "string"> | FlagDefinition<"auto-compaction-retention", "string"> | FlagDefinition<"become-voter", "bool"> | FlagDefinition<"cluster-version-max", "string"> | FlagDefinition<"discovery", "string"> | FlagDefinition<"discovery-fallback", "choice"> | FlagDefinition<"discovery-proxy", "string"> | FlagDefinition<"discovery-srv", "string"> | FlagDefinition<"discovery-srv-name", "string"> | FlagDefinition<"enable-v2", "bool"> | FlagDefinition<"experimental-enable-v2v3", "string"> | FlagDefinition<"initial-advertise-peer-urls", "urls"> | FlagDefinition<"initial-cluster", "string"> | FlagDefinition<"initial-cluster-state", "choice"> | FlagDefinition<"initial-cluster-token", "string"> | FlagDefinition<"join-password", "string"> | FlagDefinition<"join-user", "string"> | FlagDefinition<"leader-rank", "uint32"> | FlagDefinition<"max-learners", "int"> | FlagDefinition<"pre-vote", "bool"> | FlagDefinition<"replace-cluster", "string"> | FlagDefinition<"restore-from", "string"> | FlagDefinition<"site", "string"> | FlagDefinition<"strict-reconfig-check", "bool"> | FlagDefinition<"v2-deprecation", "choice">) & {
  readonly group: HelpGroup;
}) | ((FlagDefinition<"auto-tls", "bool"> | FlagDefinition<"cert-file", "string"> | FlagDefinition<"cipher-suites", "strings"> | FlagDefinition<"client-cert-allowed-cn", "names"> | FlagDefinition<"client-cert-allowed-hostname", "names"> | FlagDefinition<"client-cert-auth", "bool"> | FlagDefinition<"client-cert-file", "string"> | FlagDefinition<"client-crl-file", "string"> | FlagDefinition<"client-key-file", "string"> | FlagDefinition<"cors", "origins"> | FlagDefinition<"host-whitelist", "set"> | FlagDefinition<"key-file", "string"> | FlagDefinition<"peer-auto-tls", "bool"> | FlagDefinition<"peer-cert-allowed-cn", "names"> | FlagDefinition<"peer-cert-allowed-hostname", "names"> | FlagDefinition<"peer-cert-file", "string"> | FlagDefinition<"peer-client-cert-auth", "bool"> | FlagDefinition<"peer-client-cert-file", "string"> | FlagDefinition<"peer-client-key-file", "string"> | FlagDefinition<"peer-crl-file", "string"> | FlagDefinition<"peer-key-file", "string"> | FlagDefinition<"peer-skip-client-san-verification", "bool"> | FlagDefinition<"peer-trusted-ca-file", "string"> | FlagDefinition<"self-signed-cert-validity", "uint"> | FlagDefinition<"tls-max-version", "string"> | FlagDefinition<"tls-min-version", "string"> | FlagDefinition<"trusted-ca-file", "string">) & {
  readonly group: HelpGroup;
}) | ((FlagDefinition<"auto-defrag", "bool"> | FlagDefinition<"auto-disarm-nospace", "bool"> | FlagDefinition<"auto-repair", "bool"> | FlagDefinition<"auto-step-aside", "bool"> | FlagDefinition<"backend-batch-interval", "duration"> | FlagDefinition<"backend-batch-limit", "int"> | FlagDefinition<"backend-bbolt-freelist-type", "string"> | FlagDefinition<"data-dir", "string"> | FlagDefinition<"disk-reserve-bytes", "int64"> | FlagDefinition<"election-timeout", "uint"> | FlagDefinition<"grpc-keepalive-interval", "duration"> | FlagDefinition<"grpc-keepalive-min-time", "duration"> | FlagDefinition<"grpc-keepalive-timeout", "duration"> | FlagDefinition<"heartbeat-interval", "uint"> | FlagDefinition<"initial-election-tick-advance", "bool"> | FlagDefinition<"listen-client-http-urls", "urls"> | FlagDefinition<"listen-client-urls", "urls"> | FlagDefinition<"listen-peer-urls", "urls"> | FlagDefinition<"max-client-memory-bytes", "uint64"> | FlagDefinition<"max-concurrent-streams", "uint32"> | FlagDefinition<"max-request-bytes", "uint"> | FlagDefinition<"max-snapshots", "uint"> | FlagDefinition<"max-txn-ops", "uint"> | FlagDefinition<"max-unread-response-bytes", "uint64"> | FlagDefinition<"max-wals", "uint"> | FlagDefinition<"name", "string"> | FlagDefinition<"quota-backend-bytes", "int64"> | FlagDefinition<"quota-prefix-bytes", "strings"> | FlagDefinition<"quota-warnings", "bool"> | FlagDefinition<"raft-read-timeout", "duration"> | FlagDefinition<"raft-write-timeout", "duration"> | FlagDefinition<"snapshot-catchup-entries", "uint64"> | FlagDefinition<"snapshot-count", "uint64"> | FlagDefinition<"socket-reuse-address", "bool"> | FlagDefinition<"socket-reuse-port", "bool"> | FlagDefinition<"wal-dir", "string">) & {
  readonly group: HelpGroup;
}) | (FlagDefinition<"max-unread-answer-bytes", "uint64"> & {
  readonly group: HelpGroup;
}))[];
interface OptionOfKind {
  string: string;
  bool: boolean;
  int: number;
  int64: number;
  uint: number;
  uint32: number;
  uint64: number;
  duration: string | number;
  urls: readonly string[];
  origins: readonly string[];
  strings: readonly string[];
  set: readonly string[];
  names: readonly string[];
  choice: string;
  gates: FeatureGates;
}
type CamelCase<Name extends string> = Name extends `${infer Word}-${infer Rest}` ? `${Word}${Capitalize<CamelCase<Rest>>}` : Name;
type FlagOptions = {
  readonly [Row in (typeof optionTable)[number] as CamelCase<Row["name"]>]?: OptionOfKind[Row["kind"]] | undefined;
};
type LogFields = Readonly<Record<string, unknown>>;
interface ProgramLogger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}
interface EmbeddedMember {
  readonly endpoints: readonly string[];
  readonly dataDir: string;
  readonly signal: AbortSignal;
  client(): Etcd$1;
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
interface MemberOptions extends Omit<FlagOptions, "logger"> {
  readonly logger?: ProgramLogger | undefined;
  readonly signal?: AbortSignal | undefined;
}
declare function startMember(options?: MemberOptions): Promise<EmbeddedMember>;
interface ClusterMember {
  readonly name: string;
  readonly endpoints: readonly string[];
  readonly isRunning: boolean;
  client(): Etcd$1;
  kill(): Promise<void>;
  start(): Promise<void>;
  pause(): void;
  resume(): void;
  slowDisk(delayMs: number): void;
}
interface ClusterOptions extends Omit<MemberOptions, "name" | "dataDir" | "walDir" | "initialCluster" | "listenClientUrls" | "listenPeerUrls" | "signal"> {
  readonly members?: number | undefined;
  readonly time?: "real" | "simulated" | undefined;
}
interface TestCluster {
  readonly members: readonly ClusterMember[];
  readonly leader: ClusterMember | undefined;
  readonly endpoints: readonly string[];
  readonly clock: Clock;
  client(): Etcd$1;
  advance(ms: number): Promise<void>;
  partition(...groups: readonly (readonly number[])[]): void;
  heal(): void;
  expireLeases(): Promise<void>;
  expireTokens(): void;
  compact(): Promise<void>;
  raiseNoSpaceAlarm(): Promise<void>;
  clearNoSpaceAlarm(): Promise<void>;
  fillUp(): Promise<void>;
  makeRoom(): Promise<void>;
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
declare function startCluster({ members: count, time: kind, ...options }?: ClusterOptions): Promise<TestCluster>;
declare namespace index_d {
  export { ConfigError, startCluster, startMember };
  export type { ClusterMember, ClusterOptions, EmbeddedMember, MemberOptions, ProgramLogger, TestCluster };
}
export { index_d$2 as diagnostics, index_d$3 as main, index_d$1 as otel, index_d as server, web_d as web };
