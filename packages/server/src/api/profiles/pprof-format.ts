/** Converts V8's call trees to the format of `go tool pprof`. */
import type { Runtime } from 'node:inspector'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import {
  Function as ProfileFunction,
  Line,
  Location,
  Profile,
  Sample,
  StringTable,
  ValueType,
} from 'pprof-format'

export interface CallTree<Node> {
  /** The root itself is not a function. */
  readonly root: Node
  childrenOf(node: Node): readonly Node[]
  /** The cost of a call without that of its children. */
  costOf(node: Node): number
  readonly type: string
  readonly unit: string
  readonly durationMs: number
}

/** @returns the compressed profile */
export async function encodeProfile<Node extends { readonly callFrame: Runtime.CallFrame }>(
  tree: CallTree<Node>,
): Promise<Buffer> {
  const stringTable = new StringTable()
  const valueType = new ValueType({ type: stringTable.dedup(tree.type), unit: stringTable.dedup(tree.unit) })
  const profile = new Profile({
    stringTable,
    sampleType: [valueType],
    periodType: valueType,
    durationNanos: Math.round(tree.durationMs * 1e6),
  })
  const ids = new Map<string, number>()
  const locationOf = ({ functionName, url, lineNumber, columnNumber }: Runtime.CallFrame): number => {
    const line = lineNumber + 1
    const key = `${functionName} ${url}:${line}:${columnNumber}`
    if (!ids.has(key)) {
      const id = ids.size + 1
      ids.set(key, id)
      const name = stringTable.dedup(functionName || `(anonymous ${line}:${columnNumber})`)
      profile.function.push(
        new ProfileFunction({ id, name, filename: stringTable.dedup(url), startLine: line }),
      )
      profile.location.push(new Location({ id, line: [new Line({ functionId: id, line })] }))
    }
    return ids.get(key)!
  }
  const visit = (parent: Node, callers: readonly number[]): void => {
    for (const node of tree.childrenOf(parent)) {
      const locationId = [locationOf(node.callFrame), ...callers]
      const cost = Math.round(tree.costOf(node))
      if (cost > 0) profile.sample.push(new Sample({ locationId, value: [cost] }))
      visit(node, locationId)
    }
  }
  visit(tree.root, [])
  return promisify(gzip)(await profile.encodeAsync())
}
