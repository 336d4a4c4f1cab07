import { etcdserverpb } from '@etcd-ts/api'
import {
  type CallContext,
  type Metadata,
  type Status,
  type StreamCall,
  type UnaryCall,
  writeChunked,
} from '@etcd-ts/grpc'
import type { AuditedEnd } from './audit.ts'

/** Base of the unary and stream wrappers: delegates the `CallContext` members. */
abstract class AuditedContext<Call extends CallContext> implements CallContext {
  protected readonly call: Call

  constructor(call: Call) {
    this.call = call
  }

  get path(): string {
    return this.call.path
  }
  get metadata(): Metadata {
    return this.call.metadata
  }
  get socket(): CallContext['socket'] {
    return this.call.socket
  }
  get ended(): boolean {
    return this.call.ended
  }
  get onCancel(): CallContext['onCancel'] {
    return this.call.onCancel
  }
  set onCancel(listener: CallContext['onCancel']) {
    this.call.onCancel = listener
  }
  remainingMs(): number | undefined {
    return this.call.remainingMs()
  }
  hold(bytes: number): void {
    this.call.hold(bytes)
  }
  setHeader(name: string, value: string): void {
    this.call.setHeader(name, value)
  }
  setTrailer(name: string, value: string): void {
    this.call.setTrailer(name, value)
  }
}

type Outcome = Pick<AuditedEnd, 'revision' | 'succeeded' | 'changed'>

/** Tag of `TxnResponse.succeeded`. The field is omitted when false. */
const SUCCEEDED_TAG = 0x10

/** Wraps a unary call so that its outcome is recorded before the client receives it. */
export class AuditedCall extends AuditedContext<UnaryCall> implements UnaryCall {
  readonly #isChange: boolean
  readonly #onEnd: (result: string, outcome?: Outcome) => void
  #isRecorded = false

  /** @param isChange whether the call is a write, whose outcome is recorded even if the client has disconnected */
  constructor(call: UnaryCall, isChange: boolean, onEnd: (result: string, outcome?: Outcome) => void) {
    super(call)
    this.#isChange = isChange
    this.#onEnd = onEnd
  }

  respond(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const encoded = bytes.subarray(start, end)
    this.#succeeded(() => outcomeOf(this.path, encoded))
    this.call.respond(bytes, start, end)
  }

  respondChunks(chunks: readonly Uint8Array[]): Promise<void> {
    this.#succeeded(() => outcomeOfChunks(this.path, chunks))
    return this.call.respondChunks(chunks)
  }

  #succeeded(outcomeOf: () => Outcome): void {
    if (this.#isChange) this.#record('ok', outcomeOf())
  }

  fail(status: Status): void {
    this.#record(status.message)
    this.call.fail(status)
  }

  #record(result: string, outcome?: Outcome): void {
    if (this.ended) return
    this.#isRecorded = true
    this.#onEnd(result, outcome)
  }

  /** A write stays active after a disconnect, until its outcome is known. */
  override get ended(): boolean {
    return this.#isChange ? this.#isRecorded : super.ended
  }

  get reader(): UnaryCall['reader'] {
    return this.call.reader
  }
}

function outcomeOf(path: string, encoded: Uint8Array): Outcome {
  const { DeleteRange, Txn } = etcdserverpb.KVService
  const revision = revisionOf(encoded)
  if (path === DeleteRange.path)
    return { revision, ...changedBy(hasDeleted(DeleteRange.response.decode(encoded))) }
  if (path !== Txn.path) return { revision }
  const response = Txn.response.decode(encoded)
  return { succeeded: response.succeeded, revision, ...changedBy(hasChanged(response)) }
}

/**
 * For a response that is too large to decode. The first chunk is the header, and the second starts with the next
 * field.
 */
function outcomeOfChunks(path: string, [header, next]: readonly Uint8Array[]): Outcome {
  const revision = header && revisionOf(header)
  if (path !== etcdserverpb.KVService.Txn.path) return { revision }
  return { succeeded: next?.[0] === SUCCEEDED_TAG, revision }
}

function changedBy(isChange: boolean): Outcome {
  return isChange ? {} : { changed: false }
}

function hasDeleted({ deleted }: etcdserverpb.DeleteRangeResponse): boolean {
  return deleted > 0
}

function hasChanged({ responses }: etcdserverpb.TxnResponse): boolean {
  return responses.some(({ response }) => {
    switch (response?.case) {
      case 'responsePut':
        return true
      case 'responseDeleteRange':
        return hasDeleted(response.value)
      case 'responseTxn':
        return hasChanged(response.value)
      default:
        return false
    }
  })
}

/** Every response has its header in field 1, so the smallest response type can decode it. */
function revisionOf(encoded: Uint8Array): number | undefined {
  return etcdserverpb.AuthEnableResponse.decode(encoded).header?.revision
}

/** Wraps a stream to report the status with which the service ends it. */
export class AuditedStream extends AuditedContext<StreamCall> implements StreamCall {
  readonly #onEnd: (result: string, request: Uint8Array | undefined) => void
  #requests = 0
  #request: Uint8Array | undefined
  /** The listener that the service set. A service may read it back, so the getter must not return the wrapper. */
  #onMessage: StreamCall['onMessage']

  /** @param onEnd also receives the request, if the stream carried exactly one */
  constructor(call: StreamCall, onEnd: (result: string, request: Uint8Array | undefined) => void) {
    super(call)
    this.#onEnd = onEnd
  }

  get onMessage(): StreamCall['onMessage'] {
    return this.#onMessage
  }
  set onMessage(listener: StreamCall['onMessage']) {
    this.#onMessage = listener
    this.call.onMessage =
      listener &&
      ((message) => {
        this.#request = this.#requests++ === 0 ? Uint8Array.from(message) : undefined
        listener(message)
      })
  }

  end(status?: Status): void {
    if (!this.ended) this.#onEnd(status?.message ?? 'ok', this.#request)
    this.call.end(status)
  }

  get onHalfClose(): StreamCall['onHalfClose'] {
    return this.call.onHalfClose
  }
  set onHalfClose(listener: StreamCall['onHalfClose']) {
    this.call.onHalfClose = listener
  }
  get onDrain(): StreamCall['onDrain'] {
    return this.call.onDrain
  }
  set onDrain(listener: StreamCall['onDrain']) {
    this.call.onDrain = listener
  }
  get bufferedBytes(): number {
    return this.call.bufferedBytes
  }
  pause(paused: boolean): void {
    this.call.pause(paused)
  }
  write(bytes: Uint8Array, start?: number, end?: number): boolean {
    return this.call.write(bytes, start, end)
  }
  writeChunks(chunks: readonly Uint8Array[]): boolean {
    return writeChunked(this.call, chunks)
  }
}
