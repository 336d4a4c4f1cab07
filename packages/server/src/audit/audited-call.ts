import { etcdserverpb } from '@etcd-ts/api'
import type { Status, UnaryCall } from '@etcd-ts/grpc'
import type { AuditedEnd } from './audit.ts'
import { AuditedContext } from './audited-context.ts'

/** What an answer says of a change. */
type Outcome = Pick<AuditedEnd, 'revision' | 'succeeded' | 'changed'>

/** Of the field `succeeded` of TxnResponse, which is left out when it is false. */
const SUCCEEDED_TAG = 0x10

/** A call whose end is told before its client learns of it. */
export class AuditedCall extends AuditedContext<UnaryCall> implements UnaryCall {
  readonly #isChange: boolean
  readonly #onEnd: (result: string, outcome?: Outcome) => void
  #isTold = false

  /** @param isChange then the end is told even if the client has left before it */
  constructor(call: UnaryCall, isChange: boolean, onEnd: (result: string, outcome?: Outcome) => void) {
    super(call)
    this.#isChange = isChange
    this.#onEnd = onEnd
  }

  respond(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const answer = bytes.subarray(start, end)
    this.#succeeded(() => outcomeOf(this.path, answer))
    this.call.respond(bytes, start, end)
  }

  respondInPieces(pieces: readonly Uint8Array[]): Promise<void> {
    this.#succeeded(() => outcomeOfPieces(this.path, pieces))
    return this.call.respondInPieces(pieces)
  }

  #succeeded(outcomeOf: () => Outcome): void {
    if (this.#isChange) this.#tell('ok', outcomeOf())
  }

  fail(status: Status): void {
    this.#tell(status.message)
    this.call.fail(status)
  }

  #tell(result: string, outcome?: Outcome): void {
    if (this.ended) return
    this.#isTold = true
    this.#onEnd(result, outcome)
  }

  /** A change goes on until its result is known. */
  override get ended(): boolean {
    return this.#isChange ? this.#isTold : super.ended
  }

  get reader(): UnaryCall['reader'] {
    return this.call.reader
  }
}

function outcomeOf(path: string, answer: Uint8Array): Outcome {
  const { DeleteRange, Txn } = etcdserverpb.KVService
  const revision = revisionOf(answer)
  if (path === DeleteRange.path)
    return { revision, ...changedBy(hasDeleted(DeleteRange.response.decode(answer))) }
  if (path !== Txn.path) return { revision }
  const response = Txn.response.decode(answer)
  return { succeeded: response.succeeded, revision, ...changedBy(hasChanged(response)) }
}

/** The response is too large to decode. Its first piece is the header, and the next one begins with the field after it. */
function outcomeOfPieces(path: string, [header, next]: readonly Uint8Array[]): Outcome {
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

/** Every response begins like this one: with a header. */
function revisionOf(answer: Uint8Array): number | undefined {
  return etcdserverpb.AuthEnableResponse.decode(answer).header?.revision
}
