export { Code, type Status } from './call/status.ts'
export type {
  CallContext,
  CancelReason,
  Metadata,
  Method,
  ServiceTable,
  StreamCall,
  StreamMethod,
  UnaryCall,
  UnaryMethod,
} from './call/service.ts'
export { writeChunked, writeEach } from './call/service.ts'
export { GrpcServer, type GrpcServerOptions, type GrpcServerStats } from './server/server.ts'
export {
  GrpcClient,
  type ClientKeepalive,
  type ClientStream,
  type GrpcClientOptions,
} from './client/client.ts'
export { alertText, handshakeErrorText } from './client/handshake-error.ts'
export type { CallOptions, StreamListener, Transport, TransportStream } from './call/transport.ts'
export type { HttpHead, HttpStream } from './server/http-stream.ts'
export { GrpcError, type GrpcErrorOptions, InternalStatus } from './call/grpc-error.ts'
export { MetadataList } from './call/metadata.ts'
export type { MethodClass, MethodStats } from './server/method-table.ts'
export type { Account, RequestMemory } from './budget/account.ts'
export { EVICTED, MemoryBudget } from './budget/memory-budget.ts'
export { ReadQuota } from './budget/read-quota.ts'
export type { ResponseBudget, ResponseReader } from './budget/response-budget.ts'
export { UnsentChunks } from './budget/unsent-bytes.ts'
export { FramedMessages } from './http2/framed-messages.ts'
export { HpackDecoder } from './http2/hpack/decoder.ts'
export { isTls } from './http2/is-tls.ts'
export { type Limits, windowsWithin } from './http2/limits.ts'
export { peekRequest, sniff } from './http2/sniff.ts'
