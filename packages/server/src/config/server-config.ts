import type { AuthToken } from './auth-token.ts'
import type { AutoCompaction } from './auto-compaction.ts'
import type { Features } from './feature-gates.ts'
import type { LogSettings } from './log-settings.ts'
import type { EndpointUrl } from '@etcd-ts/data-dir'

/** TLS for clients or for other members. File names are empty if not given. */
export interface TlsConfig {
  readonly certFile: string
  readonly keyFile: string
  /** For outgoing connections. Default: `certFile` and `keyFile`. */
  readonly clientCertFile: string
  readonly clientKeyFile: string
  readonly clientCertAuth: boolean
  readonly trustedCaFile: string
  readonly crlFile: string
  readonly allowedCommonNames: readonly string[]
  readonly allowedHostnames: readonly string[]
  /** Whether the member generates its certificate. */
  readonly auto: boolean
  readonly skipClientSanVerification: boolean
}

/** No TLS. */
export const noTls: TlsConfig = {
  certFile: '',
  keyFile: '',
  clientCertFile: '',
  clientKeyFile: '',
  clientCertAuth: false,
  trustedCaFile: '',
  crlFile: '',
  allowedCommonNames: [],
  allowedHostnames: [],
  auto: false,
  skipClientSanVerification: false,
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3'

export interface DiscoveryConfig {
  /** v2 discovery: URL with the token; empty if not used. */
  readonly url: string
  readonly fallback: 'exit' | 'proxy'
  readonly httpProxy: string
  /** DNS discovery: the domain; empty if not used. */
  readonly srvDomain: string
  readonly srvName: string
  /** v3 discovery, used if there is an endpoint. */
  readonly v3: {
    readonly token: string
    readonly endpoints: readonly string[]
    /** 0: no limit. */
    readonly dialTimeoutMs: number
    readonly requestTimeoutMs: number
    /** 0: no pings. */
    readonly keepAliveTimeMs: number
    readonly keepAliveTimeoutMs: number
    readonly insecureTransport: boolean
    readonly insecureSkipVerify: boolean
    readonly certFile: string
    readonly keyFile: string
    readonly trustedCaFile: string
    readonly user: string
    readonly password: string
  }
}

/** The complete configuration of a member: defaults are filled in, and `validate.ts` has checked the values. */
export interface ServerConfig {
  readonly name: string
  /** Never empty; may be relative to the working directory. */
  readonly dataDir: string
  /** Empty: inside the data directory. */
  readonly walDir: string

  readonly snapshotCount: number
  readonly snapshotCatchupEntries: number
  /** 0 keeps all. */
  readonly maxSnapshots: number
  readonly maxWals: number

  readonly heartbeatIntervalMs: number
  readonly electionTimeoutMs: number
  readonly initialElectionTickAdvance: boolean
  readonly preVote: boolean
  readonly strictReconfigCheck: boolean
  readonly maxLearners: number
  /** A learner asks for its vote by itself. */
  readonly becomeVoter: boolean
  /** `X.Y.0`; empty: the version of this program. */
  readonly clusterVersionMax: string

  readonly listenPeerUrls: readonly EndpointUrl[]
  readonly listenClientUrls: readonly EndpointUrl[]
  /** If there is one, only these URLs serve HTTP, and `listenClientUrls` serve gRPC only. */
  readonly listenClientHttpUrls: readonly EndpointUrl[]
  readonly listenMetricsUrls: readonly EndpointUrl[]
  readonly advertisePeerUrls: readonly EndpointUrl[]
  readonly advertiseClientUrls: readonly EndpointUrl[]
  readonly socketReusePort: boolean
  readonly socketReuseAddress: boolean

  /** NAME=URL,NAME=URL. Only the creation of a data directory reads it, with `parseInitialCluster`. */
  readonly initialCluster: string
  readonly initialClusterState: 'new' | 'existing'
  readonly initialClusterToken: string
  readonly forceNewCluster: boolean
  readonly discovery: DiscoveryConfig

  /** Bytes; negative: no quota. */
  readonly quotaBackendBytes: number
  readonly backendBatchIntervalMs: number
  readonly backendBatchLimit: number
  readonly backendFreelistType: string
  readonly unsafeNoFsync: boolean
  readonly memoryMlock: boolean
  /** 0: never. */
  readonly bootstrapDefragThresholdMegabytes: number
  readonly autoCompaction: AutoCompaction
  readonly compactionBatchLimit: number
  readonly compactionSleepIntervalMs: number

  readonly maxTxnOps: number
  readonly maxRequestBytes: number
  readonly maxUnreadAnswerBytes: number
  readonly maxConcurrentStreams: number
  readonly grpcKeepAliveMinTimeMs: number
  /** Infinity: the server sends no pings. */
  readonly grpcKeepAliveIntervalMs: number
  readonly grpcKeepAliveTimeoutMs: number
  readonly raftReadTimeoutMs: number
  readonly raftWriteTimeoutMs: number
  readonly watchProgressNotifyIntervalMs: number
  readonly warningApplyDurationMs: number
  readonly warningUnaryRequestDurationMs: number

  readonly clientTls: TlsConfig
  readonly peerTls: TlsConfig
  readonly selfSignedCertValidityYears: number
  /** OpenSSL's names; empty: the runtime's default. */
  readonly tlsCiphers: readonly string[]
  /** Number of processes that do the TLS of clients; 0: the member itself does. */
  readonly tlsProcesses: number
  readonly tlsMinVersion: TlsVersion
  /** null: no limit. */
  readonly tlsMaxVersion: TlsVersion | null
  /** Origins as text; `*` for all. */
  readonly cors: readonly string[]
  /** Host names; `*` for all. */
  readonly hostWhitelist: readonly string[]
  readonly authToken: AuthToken
  readonly authTokenTtlSeconds: number
  readonly bcryptCost: number

  readonly enableV2: boolean
  /** Whether the v2 API is on because it was asked for, and not by default. */
  readonly isV2Requested: boolean
  readonly enableV2V3Prefix: string
  readonly v2Deprecation: string
  readonly enableGrpcGateway: boolean
  readonly enableConsole: boolean
  readonly enablePprof: boolean
  readonly extensiveMetrics: boolean
  readonly features: Features
  /** 0: never. */
  readonly corruptCheckIntervalMs: number
  readonly compactHashCheckIntervalMs: number
  readonly downgradeCheckIntervalMs: number
  readonly tracing: {
    readonly enabled: boolean
    readonly address: string
    readonly serviceName: string
    readonly instanceId: string
    readonly samplingRatePerMillion: number
  }
  readonly log: LogSettings
  /** Empty: none. */
  readonly auditFile: string
}
