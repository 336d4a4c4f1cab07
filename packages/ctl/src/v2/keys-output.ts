import type { Io } from '../process/io.ts'
import { textJson } from '../output/json.ts'
import type { KeysResponse, Node } from './keys.ts'

export function printResponse(response: KeysResponse, format: string, io: Io): void {
  switch (format) {
    case 'simple':
      return io.out(simple(response))
    case 'extended':
      return io.out(extended(response))
    case 'json':
      return io.out(`${responseJson(response)}\n`)
    default:
      io.err(`Unsupported output format: ${format}\n`)
  }
}

function simple({ action, node, prevNode }: KeysResponse): string {
  return action === 'delete' ? `PrevNode.Value: ${prevNode?.value ?? ''}\n` : `${node.value}\n`
}

function extended({ action, node, prevNode, index }: KeysResponse): string {
  const lines = [
    `Key: ${node.key}`,
    `Created-Index: ${node.createdIndex}`,
    `Modified-Index: ${node.modifiedIndex}`,
    ...(prevNode === undefined ? [] : [`PrevNode.Value: ${prevNode.value}`]),
    `TTL: ${node.ttl}`,
    `Index: ${index}`,
    ...(action === 'delete' ? [] : ['', node.value]),
  ]
  return lines.map((line) => `${line}\n`).join('')
}

function responseJson({ action, node, prevNode }: KeysResponse): string {
  const before = prevNode === undefined ? 'null' : nodeJson(prevNode)
  return `{"action":${textJson(action)},"node":${nodeJson(node)},"prevNode":${before}}`
}

function nodeJson({ key, dir, value, nodes, createdIndex, modifiedIndex, expiration, ttl }: Node): string {
  const members = [
    `"key":${textJson(key)}`,
    ...(dir ? ['"dir":true'] : []),
    `"value":${textJson(value)}`,
    `"nodes":${nodes === undefined ? 'null' : `[${nodes.map(nodeJson).join(',')}]`}`,
    `"createdIndex":${createdIndex}`,
    `"modifiedIndex":${modifiedIndex}`,
    ...(expiration === undefined ? [] : [`"expiration":${textJson(expiration)}`]),
    ...(ttl === 0 ? [] : [`"ttl":${ttl}`]),
  ]
  return `{${members.join(',')}}`
}
