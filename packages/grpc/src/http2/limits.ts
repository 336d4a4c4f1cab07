/**
 * Every bound of this package, with the reason for its value. They hold for each connection, whatever its peer sends
 * or leaves unread.
 */
export interface Limits {
  /** Time for the client's preface and first SETTINGS, after which a half-open connection is closed. */
  readonly handshakeTimeoutMs: number
  /** Largest header list of a request or response, counted as SETTINGS_MAX_HEADER_LIST_SIZE is. */
  readonly headerListBytesMax: number
  /**
   * Largest coded header block. It is larger than the list so that an honest peer with too many fields gets an
   * answer on its stream; beyond it the connection is closed, since a block must be decoded whole or not at all.
   */
  readonly headerBlockBytesMax: number
  /** CONTINUATION frames of one block (CVE-2023-45288); full frames of the largest block need 16. */
  readonly continuationsMax: number
  /** Streams of one connection when the server sets no SETTINGS_MAX_CONCURRENT_STREAMS: memory has an end. */
  readonly streamsMax: number
  /** The header lists of all open requests of one connection together; a further request is rejected. */
  readonly openHeaderBytesMax: number
  /** Window of each of our streams. A larger message gets the rest of its window when its length is known. */
  readonly streamWindowBytes: number
  /** Window of our connections: one round trip's worth of requests on a fast network. */
  readonly connectionWindowBytes: number
  /**
   * Parts of unfinished messages that one connection may hold; the stream that crosses it is reset. A server allows
   * at least four messages of the largest size. grpc-go sends the frames of its calls in turn, so each of its concurrent
   * large requests holds up to `streamWindowBytes`.
   */
  readonly assemblyBytesMax: number
  /**
   * Windows beyond `streamWindowBytes` that are promised to unfinished messages at one time; others wait their
   * turn, so many large uploads take little more memory than a few.
   */
  readonly grantBytesMax: number
  /** `write` returns false when more than this waits on its stream... */
  readonly streamHighWaterBytes: number
  /** ...and `onDrain` is called when no more than this is left. */
  readonly streamLowWaterBytes: number
  /** A service that goes on writing to a stream with so much waiting loses it. */
  readonly streamBufferBytesMax: number
  /** Answers that wait for a slow reader, per connection; beyond it no further request is handed to a service. */
  readonly connectionHighWaterBytes: number
  /** Bytes that the socket has not taken; beyond it nothing is read, so control frames cannot pile up answers. */
  readonly socketBacklogBytesMax: number
  /**
   * A stream whose waiting bytes have not moved for this long ends. A socket that has taken no bytes for this long is
   * destroyed.
   */
  readonly stallTimeoutMs: number
  /** The same for a stream while the answers of others wait for memory. */
  readonly contendedStallTimeoutMs: number
  /** Balance of the flood guard (see `FloodGuard`): what a peer may spend at once... */
  readonly floodCreditMax: number
  /** ...and what comes back per second. */
  readonly floodCreditPerSecond: number
  /**
   * Calls that a client may cancel as soon as they arrive (CVE-2023-44487), in one burst. After a pause of the server or the
   * network, every call that has timed out in the meantime looks like that. As many as a client may open anyway...
   */
  readonly rapidResetsMax: number
  /** ...and per second after that, besides one for each frame of a response. */
  readonly rapidResetsPerSecond: number
  /** Silence after which the kernel probes the peer's machine, so that a vanished peer is noticed without pings. */
  readonly tcpKeepAliveMs: number
  /** Time for our last GOAWAY to reach the peer before the socket is destroyed. */
  readonly goAwayLingerMs: number
  /** Time between two rounds of the checks above; timeouts are late by at most this. */
  readonly sweepIntervalMs: number
}

export const defaultLimits: Limits = {
  handshakeTimeoutMs: 10_000,
  headerListBytesMax: 64 * 1024,
  openHeaderBytesMax: 128 * 1024 * 1024,
  headerBlockBytesMax: 256 * 1024,
  continuationsMax: 32,
  streamsMax: 100_000,
  streamWindowBytes: 256 * 1024,
  connectionWindowBytes: 4 * 1024 * 1024,
  assemblyBytesMax: 256 * 1024 * 1024,
  grantBytesMax: 16 * 1024 * 1024,
  streamHighWaterBytes: 256 * 1024,
  streamLowWaterBytes: 64 * 1024,
  streamBufferBytesMax: 64 * 1024 * 1024,
  connectionHighWaterBytes: 16 * 1024 * 1024,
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
 * Limits of clients. A client has asked for what it receives, so its windows are larger, and only the limit for one
 * message bounds its memory. Its keepalive may be a matter of seconds, so its sweeps are more frequent.
 */
export const clientLimits: Limits = {
  ...defaultLimits,
  streamWindowBytes: 4 * 1024 * 1024,
  connectionWindowBytes: 16 * 1024 * 1024,
  assemblyBytesMax: Infinity,
  sweepIntervalMs: 250,
}

/** The price of frames in the flood guard's credits. One credit is about the work of one small frame. */
export const FloodCost = {
  windowUpdate: 1,
  priority: 2,
  unknownFrame: 2,
  ping: 5,
  emptyData: 10,
  tinyData: 1,
  /** One that is neither full nor the last of its block. */
  continuation: 10,
  closedStreamFrame: 5,
  /** A stream that was reset for an error of the peer. */
  streamError: 10,
  /** A stream beyond SETTINGS_MAX_CONCURRENT_STREAMS: clients open many before they have read our SETTINGS. */
  refusedStream: 1,
  settings: 100,
} as const

/** What a peer earns, so that the frames that belong to its calls are paid for, even while none of them gets a response. */
export const FloodCredit = {
  /** A call that a client opens: gRPC's C core (Python, C++, Ruby) sends window updates with it. Less than a `streamError`. */
  call: 4 * FloodCost.windowUpdate,
  /** A frame of a response. */
  responseFrame: 10,
  /** A stream that we end early: the peer's message, end of stream and reset may be under way. */
  earlyEnd: 3 * FloodCost.closedStreamFrame,
} as const

/** A call that has waited this long for its response is free to cancel: the server is slow, or has no quorum. */
export const RAPID_RESET_MS = 10

/** DATA payloads below this size that complete no message are charged as `tinyData`. */
export const TINY_DATA_BYTES = 256

/** grpc-go's defaults for the size of one message. */
export const RECEIVE_MESSAGE_BYTES_MAX = 4 * 1024 * 1024
export const SEND_MESSAGE_BYTES_MAX = 0x7fff_ffff

/** Pings that come too early and are forgiven before GOAWAY "too_many_pings", as grpc-go counts them. */
export const PING_STRIKES_MAX = 2
