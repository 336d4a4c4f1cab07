import { DEFAULT_WINDOW } from './frames.ts'

/** Per-connection resource limits, which hold whatever the peer sends or leaves unread (RFC 9113, 10.5). */
export interface Limits {
  /** Deadline for the peer's connection preface, including its first SETTINGS frame. */
  readonly handshakeTimeoutMs: number
  /** Largest decoded header list of a request or response, measured as for SETTINGS_MAX_HEADER_LIST_SIZE. */
  readonly headerListBytesMax: number
  /**
   * Largest encoded header block. It exceeds the list limit so that a request with too much metadata fails on its own
   * stream. A block above this limit is a connection error, because skipping it would desynchronize the HPACK tables.
   */
  readonly headerBlockBytesMax: number
  /** CONTINUATION frames per header block (CVE-2023-45288). The largest block needs 16 full frames. */
  readonly continuationsMax: number
  /** The `FloodGuard` keeps the credit that this many concurrent streams have earned. */
  readonly creditedStreams: number
  /** Initial receive window of a stream. A larger message is granted the rest once its length prefix has arrived. */
  readonly streamWindowBytes: number
  /** Receive window of the connection: about one round trip of requests on a fast network. */
  readonly connectionWindowBytes: number
  /**
   * Window that may be granted to incomplete messages beyond `streamWindowBytes`, in total. Further messages queue
   * for it, so many concurrent large uploads use little more memory than a few.
   */
  readonly grantBytesMax: number
  /** `write` returns false once a stream has more than this buffered. */
  readonly streamHighWaterBytes: number
  /** `onDrain` is called once a stream's buffer has shrunk to this. */
  readonly streamLowWaterBytes: number
  /**
   * Bytes that the kernel has not accepted. Above this the server stops reading, so that acknowledgements of control
   * frames cannot accumulate.
   */
  readonly socketBacklogBytesMax: number
  /**
   * A server aborts a stream if none of its buffered bytes could be sent for this long. A socket that accepts no bytes for
   * this long is destroyed.
   */
  readonly stallTimeoutMs: number
  /** Replaces `stallTimeoutMs` for all but small responses while the `ResponseBudget` is contended. */
  readonly contendedStallTimeoutMs: number
  /** Burst size of the `FloodGuard`, in credits. */
  readonly floodCreditMax: number
  /** Refill rate of the `FloodGuard`. */
  readonly floodCreditPerSecond: number
  /**
   * Burst size for streams that the client resets right after opening them (CVE-2023-44487). After a pause of the
   * server or the network, every call that has timed out in the meantime looks like such a reset, so this equals
   * `creditedStreams`.
   */
  readonly rapidResetsMax: number
  /** Refill rate for rapid resets. Each response frame earns one more. */
  readonly rapidResetsPerSecond: number
  /** Idle time before TCP keepalive probes start. They detect a vanished peer even without HTTP/2 pings. */
  readonly tcpKeepAliveMs: number
  /** How long the socket stays open after our final GOAWAY, so that the frame reaches the peer. */
  readonly goAwayLingerMs: number
  /** Interval between timeout checks, and therefore the most by which a timeout above is late. */
  readonly sweepIntervalMs: number
}

export const defaultLimits: Limits = {
  handshakeTimeoutMs: 10_000,
  headerListBytesMax: 64 * 1024,
  headerBlockBytesMax: 256 * 1024,
  continuationsMax: 32,
  creditedStreams: 100_000,
  streamWindowBytes: 256 * 1024,
  connectionWindowBytes: 4 * 1024 * 1024,
  grantBytesMax: 16 * 1024 * 1024,
  streamHighWaterBytes: 256 * 1024,
  streamLowWaterBytes: 64 * 1024,
  socketBacklogBytesMax: 1024 * 1024,
  stallTimeoutMs: 60_000,
  contendedStallTimeoutMs: 5_000,
  floodCreditMax: 10_000,
  floodCreditPerSecond: 1_000,
  rapidResetsMax: 100_000,
  rapidResetsPerSecond: 1_000,
  tcpKeepAliveMs: 30_000,
  goAwayLingerMs: 1_000,
  sweepIntervalMs: 1_000,
}

/**
 * A client only receives what it has requested, so its windows are larger and only the message size limit bounds its
 * memory. It checks timeouts more often because its keepalive interval may be a few seconds.
 */
export const clientLimits: Limits = {
  ...defaultLimits,
  streamWindowBytes: 4 * 1024 * 1024,
  connectionWindowBytes: 16 * 1024 * 1024,
  sweepIntervalMs: 250,
}

/** What each frame costs in the `FloodGuard`. One credit is roughly the work of processing one small frame. */
export const FloodCost = {
  windowUpdate: 1,
  priority: 2,
  unknownFrame: 2,
  ping: 5,
  emptyData: 10,
  tinyData: 1,
  /** A CONTINUATION frame that is neither full nor the last of its block. */
  continuation: 10,
  closedStreamFrame: 5,
  /** A stream error caused by the peer (RFC 9113, 5.4.2). */
  streamError: 10,
  /** A stream beyond SETTINGS_MAX_CONCURRENT_STREAMS. Cheap: clients open many before they read our SETTINGS. */
  refusedStream: 1,
  settings: 100,
} as const

/** Credits cover the frames that legitimate calls cause, even while no call is getting a response. */
export const FloodCredit = {
  /**
   * Per call opened: gRPC's C core (Python, C++, Ruby) sends window updates with each. Must stay below `streamError`.
   */
  call: 4 * FloodCost.windowUpdate,
  /** Per response frame that we send. */
  responseFrame: 10,
  /** Per stream that we close early: the peer's message, END_STREAM and RST_STREAM may already be in flight. */
  earlyEnd: 3 * FloodCost.closedStreamFrame,
} as const

/** A reset does not count as rapid if the call has waited this long: the server may be slow or have no quorum. */
export const RAPID_RESET_MS = 10

/** A DATA frame below this size that neither completes a message nor fills the window is charged as `tinyData`. */
export const TINY_DATA_BYTES = 256

/** grpc-go's default message size limits. */
export const RECEIVE_MESSAGE_BYTES_MAX = 4 * 1024 * 1024
export const SEND_MESSAGE_BYTES_MAX = 0x7fff_ffff

/** Early pings that are tolerated before GOAWAY "too_many_pings", counted as in grpc-go. */
export const PING_STRIKES_MAX = 2

/**
 * The receive windows of a server with a memory budget of `limitBytes`. Whatever a window allows, a client may send, so
 * with windows that are too large it would be evicted instead of slowed down.
 */
export function windowsWithin(limitBytes: number): Partial<Limits> {
  const share = (parts: number, bytesMax: number): number =>
    Math.max(DEFAULT_WINDOW + 1, Math.min(bytesMax, Math.floor(limitBytes / parts)))
  return {
    streamWindowBytes: share(1024, defaultLimits.streamWindowBytes),
    connectionWindowBytes: share(16, defaultLimits.connectionWindowBytes),
    grantBytesMax: share(16, defaultLimits.grantBytesMax),
  }
}
