import type { Method, ServiceTable } from '../call/service.ts'
import { Code } from '../call/status.ts'

const CODE_COUNT = Code.Unauthenticated + 1

/**
 * How a method's calls share the server. A `write` waits for its connection's `WriteWindow`, so it must end without the
 * help of a later call. A `spared` call is not evicted from the `MemoryBudget`.
 */
export type MethodClass = 'write' | 'spared' | 'other'

/** Monotonic call counters of one method. */
export interface MethodStats {
  readonly path: string
  readonly kind: Method['kind']
  readonly started: number
  readonly messagesReceived: number
  readonly messagesSent: number
  /** Finished calls, indexed by status code. Codes outside the standard range count as Unknown. */
  readonly handled: readonly number[]
}

export class MethodEntry implements MethodStats {
  readonly path: string
  readonly kind: Method['kind']
  readonly method: Method
  readonly class: MethodClass
  started = 0
  messagesReceived = 0
  messagesSent = 0
  readonly handled: number[] = new Array<number>(CODE_COUNT).fill(0)

  constructor(path: string, method: Method, methodClass: MethodClass) {
    this.path = path
    this.kind = method.kind
    this.method = method
    this.class = methodClass
  }

  countEnd(code: number): void {
    this.handled[code < CODE_COUNT ? code : Code.Unknown]!++
  }
}

export class MethodTable {
  readonly entries: ReadonlyMap<string, MethodEntry>
  readonly #services = new Set<string>()

  constructor(services: ServiceTable, classOf: (path: string) => MethodClass = () => 'other') {
    const entries = new Map<string, MethodEntry>()
    for (const [path, method] of services) {
      entries.set(path, new MethodEntry(path, method, classOf(path)))
      this.#services.add(path.slice(1, path.lastIndexOf('/')))
    }
    this.entries = entries
  }

  explainMissing(path: string): string {
    const slash = path.lastIndexOf('/')
    if (!path.startsWith('/') || slash === 0) return `malformed method name: ${JSON.stringify(path)}`
    const service = path.slice(1, slash)
    if (this.#services.has(service)) return `unknown method ${path.slice(slash + 1)} for service ${service}`
    return `unknown service ${service}`
  }
}
