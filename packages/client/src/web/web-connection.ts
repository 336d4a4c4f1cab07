import type { CheckedCall, CheckedConnection } from '../core/sockets/health.ts'

/** Over HTTP/1.1, browsers queue the requests to a host beyond this many. A check in that queue would look like silence. */
const FETCHES_MAX = 6

/** The requests and WebSockets to one member, as the health checks see them. */
export class WebConnection implements CheckedConnection {
  readonly authority: string
  readonly connecting = false
  readonly fetches = new Set<CheckedCall>()
  readonly streams = new Set<CheckedCall>()
  /** Counts messages, because a browser does not show bytes. */
  bytesRead = 0

  constructor(authority: string) {
    this.authority = authority
  }

  get connected(): boolean {
    return this.fetches.size < FETCHES_MAX
  }

  openCalls(): CheckedCall[] {
    return [...this.fetches, ...this.streams]
  }
}
