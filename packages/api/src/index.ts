export { base64Text, compareBytes, joinBytes } from '@etcd-ts/platform/bytes'
export { decodeBase64 } from './base64.ts'
export { bytesOf, textOf } from './byte-text.ts'
export type { AnyCodec, Codec, Field, Service, ServiceMethod } from './codec.ts'
export { fieldValue } from './codec.ts'
export { decodeInSteps, encodeInSteps, isComplex } from './complex-messages.ts'
export { editDistance } from './edit-distance.ts'
export {
  ApiError,
  errorReason,
  errorTable,
  outcomeOf,
  statusTable,
  type ErrorReason,
  type ErrorRow,
} from './errors.ts'
export { surplusArguments } from './surplus-arguments.ts'
export { GoFlagError, parseGoFlags, splitGoFlag } from './go-flags.ts'
export {
  formatDuration,
  milliseconds,
  nanoseconds,
  NumberError,
  parseBool,
  parseDuration,
  parseInteger,
} from './go-numbers.ts'
export { quote, unquotePrefix } from './go-quote.ts'
export { hexId, parseHexId } from './hex-id.ts'
export { shellWord } from './shell-word.ts'
export { formatJson, JsonError, JsonNumber, JsonReader, parseJson, type JsonValue } from './json.ts'
export { fromJsonInSteps } from './message-json.ts'
export {
  appendToTxn,
  decodeOutline,
  decodeProposal,
  decodeTxnEntry,
  isComplexTxn,
  type Proposal,
} from './proposal.ts'
export { compareEnds, isOpenEnd } from './range-ends.ts'
export {
  REDACTED,
  withoutAddressPasswords,
  withoutEndpointPassword,
  withoutLikelySecret,
  withoutUrlPasswords,
  withoutUserPassword,
} from './redact.ts'
export { gatewayMethods, SAME_ORIGIN_HEADER, services, UNARY_SUBPROTOCOL } from './services.ts'
export { OWN_VERSION } from './generated/version.ts'
export {
  API_VERSION,
  COMPAT_CLUSTER_VERSION,
  COMPAT_VERSION,
  USER_AGENT,
  type Version,
  parseVersion,
} from './version.ts'
export {
  DecodeError,
  EMPTY,
  fieldChunks,
  readLength,
  sizeOfPayload,
  sizeOfVarint,
  sizeOfVarint64,
  writeVarint,
  writeVarint64,
} from './wire.ts'
export * as authpb from './generated/authpb.ts'
export * as etcdserverpb from './generated/etcdserverpb.ts'
export * as healthpb from './generated/grpc-health-v1.ts'
export * as leasepb from './generated/leasepb.ts'
export * as membershippb from './generated/membershippb.ts'
export * as mvccpb from './generated/mvccpb.ts'
export * as raftpb from './generated/raftpb.ts'
export * as snappb from './generated/snappb.ts'
export * as etcdts from './generated/etcdts.ts'
export * as v3electionpb from './generated/v3electionpb.ts'
export * as v3lockpb from './generated/v3lockpb.ts'
export * as walpb from './generated/walpb.ts'
