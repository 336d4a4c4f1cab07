import { spawn } from 'node:child_process'
import {
  OutputLog,
  type Scope,
  eventually,
  findGoProgram,
  freeAfter,
  reservePort,
  skipWithout,
} from '@etcd-ts/testkit'

const program = findGoProgram('3.7', 'receiver')
export const skipWithoutReceiver = skipWithout(program, 'tests/etcd-3.7/bin/receiver')

type Attributes = { key: string; value: object }[] | undefined
type Fields =
  | 'traceId'
  | 'spanId'
  | 'parentSpanId'
  | 'name'
  | 'kind'
  | 'startTimeUnixNano'
  | 'endTimeUnixNano'
interface ExportRequest {
  resourceSpans: {
    resource: { attributes: Attributes }
    scopeSpans: { spans: (Record<Fields, string> & { attributes: Attributes })[] }[]
  }[]
}

const hex = (base64 = ''): string => Buffer.from(base64, 'base64').toString('hex')
const plain = (attributes: Attributes = []): Record<string, string> =>
  Object.fromEntries(attributes.map(({ key, value }) => [key, String(Object.values(value)[0])]))

function spansOf(line: string) {
  return (JSON.parse(line) as ExportRequest).resourceSpans.flatMap(({ resource, scopeSpans }) =>
    scopeSpans
      .flatMap(({ spans }) => spans)
      .map((span) => ({
        name: span.name,
        kind: span.kind,
        traceId: hex(span.traceId),
        id: hex(span.spanId),
        parentId: hex(span.parentSpanId),
        startNs: BigInt(span.startTimeUnixNano),
        endNs: BigInt(span.endTimeUnixNano),
        attributes: plain(span.attributes),
        resource: plain(resource.attributes),
      })),
  )
}

export type ReceivedSpan = ReturnType<typeof spansOf>[number]

/** Starts an OTLP receiver. `flags` and `env` make a member send its spans there without delay. */
export async function startReceiver(scope: Scope) {
  const address = `127.0.0.1:${await reservePort(scope)}`
  const child = spawn(program!, [address])
  freeAfter(scope, () => void child.kill('SIGKILL'))
  const log = new OutputLog()
  log.follow(child.stderr)
  await log.waitFor(/^listening/)
  const spans = (): ReceivedSpan[] => log.lines.slice(1).flatMap(spansOf)
  return {
    address,
    child,
    flags: ['--enable-distributed-tracing', `--distributed-tracing-address=${address}`],
    env: { OTEL_BSP_SCHEDULE_DELAY: '10' },
    spans,
    /** Waits for the server's span of a trace, which ends last. */
    trace: (id: string): Promise<ReceivedSpan[]> =>
      eventually(`the trace ${id}`, 60_000, () => {
        const found = spans().filter(({ traceId }) => traceId === id)
        return Promise.resolve(found.some(({ kind }) => kind === 'SPAN_KIND_SERVER') ? found : undefined)
      }),
  }
}

/** The spans below `parentId` as `a(b c)`, in the order of their starts. */
export function treeOf(spans: readonly ReceivedSpan[], parentId: string): string {
  return spans
    .filter((span) => span.parentId === parentId)
    .sort((a, b) => Number(a.startNs - b.startNs))
    .map(({ name, id }) => `${name}(${treeOf(spans, id)})`.replace('()', ''))
    .join(' ')
}
