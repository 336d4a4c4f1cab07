/** The transport-independent part of this package, which browsers can load too. */
export type { CallOptions, StreamListener, Transport, TransportStream } from './transport.ts'
export { GrpcError, type GrpcErrorOptions } from './grpc-error.ts'
export { MetadataList } from './metadata.ts'
export type { Metadata } from './service.ts'
export { Code, type Status } from './status.ts'
