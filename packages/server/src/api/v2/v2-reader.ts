import type { ResponseReader } from '@etcd-ts/grpc'
import type { HttpResponse } from '../http/messages.ts'

/** A v2 request, as the `ResponseBudget` sees it. It asks for memory only after its earlier output has drained. */
export class V2Reader implements ResponseReader {
  readonly connection: HttpResponse
  readonly waitingBytes = 0
  readonly waitingCalls = 0
  readonly isReading = true

  constructor(response: HttpResponse) {
    this.connection = response
  }

  get ended(): boolean {
    return this.connection.destroyed
  }
}
