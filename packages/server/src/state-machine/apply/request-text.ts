/**
 * Formats requests for log messages as etcd does: `header:<ID:7 > put:<key:"a" value_size:1 >`. Values are replaced
 * by their size, and passwords and tokens are omitted.
 */
import { type AnyCodec, bytesOf, etcdserverpb, type Field, fieldValue, type Proposal } from '@etcd-ts/api'

const SECRETS: ReadonlySet<string> = new Set(['password', 'hashedPassword', 'simple_token'])
const VALUES: ReadonlySet<string> = new Set(['value', 'Val'])
/** Only a complex txn has longer lists. */
const LISTED_MAX = 4096
const { InternalRaftRequest, PutRequest, RangeRequest, Request, RequestHeader } = etcdserverpb

export function proposalText(proposal: Proposal): string {
  if (proposal.kind === 'v2') return messageText(Request, proposal.request)
  const { header, ...request } = proposal.request
  const begin = header === undefined ? '' : `header:<${messageText(RequestHeader, header)}> `
  return begin + contentText(request)
}

export function rangeText(request: etcdserverpb.RangeRequest): string {
  return messageText(RangeRequest, request)
}

function txnText({ compare, success, failure }: etcdserverpb.TxnRequest): string {
  const compares = compare
    .slice(0, LISTED_MAX)
    .map((one) => messageText(etcdserverpb.Compare, one))
    .join(' ')
  return `compare:<${compares}> success:<${operationsText(success)}> failure:<${operationsText(failure)}>`
}

function operationsText(operations: readonly etcdserverpb.RequestOp[]): string {
  return operations.slice(0, LISTED_MAX).map(operationText).join(' ')
}

function operationText(operation: etcdserverpb.RequestOp): string {
  const { request } = operation
  if (request?.case === 'requestPut') return `request_put:<${messageText(PutRequest, request.value)}>`
  if (request?.case === 'requestTxn') return `request_txn:<${txnText(request.value)}>`
  return messageText(etcdserverpb.RequestOp, operation)
}

/** etcd has custom formats for some request types. */
function contentText(request: Omit<etcdserverpb.InternalRaftRequest, 'header'>): string {
  const { put, txn, leaseGrant, leaseRevoke, authenticate, authUserAdd, authUserChangePassword } = request
  if (put !== undefined) return `put:<${messageText(PutRequest, put)}>`
  if (txn !== undefined) return `txn:<${txnText(txn)}>`
  if (leaseGrant !== undefined)
    return `lease_grant:<ttl:${leaseGrant.TTL}-second id:${leaseIdText(leaseGrant.ID)}>`
  if (leaseRevoke !== undefined) return `lease_revoke:<id:${leaseIdText(leaseRevoke.ID)}>`
  if (authenticate !== undefined) return `authenticate:<name:${authenticate.name}>`
  if (authUserAdd !== undefined) return `auth_user_add:<name:${authUserAdd.name}>`
  if (authUserChangePassword !== undefined)
    return `auth_user_change_password:<name:${authUserChangePassword.name}>`
  return messageText(InternalRaftRequest, request)
}

function leaseIdText(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0')
}

/** Protobuf text format: every non-default field, followed by a space. */
function messageText(codec: AnyCodec, message: unknown): string {
  let text = ''
  for (const field of codec.fields) {
    const value = fieldValue(field, message)
    for (const item of Array.isArray(value) ? (value as unknown[]) : [value]) text += fieldText(field, item)
  }
  return text
}

function fieldText(field: Field, value: unknown): string {
  const { name, kind, values = {} } = field
  if (SECRETS.has(name)) return ''
  if (typeof value === 'string' || value instanceof Uint8Array) {
    const bytes = typeof value === 'string' ? bytesOf(value) : value
    if (bytes.length === 0) return ''
    return VALUES.has(name) ? `${name}_size:${bytes.length} ` : `${name}:${quoted(bytes)} `
  }
  if (typeof value === 'object') return `${name}:<${messageText(field.codec!(), value)}> `
  if (typeof value !== 'number' && typeof value !== 'bigint' && value !== true) return ''
  if (kind !== 'enum') return value ? `${name}:${value} ` : ''
  return value === 0 ? '' : `${name}:${Object.keys(values).find((key) => values[key] === value) ?? value} `
}

const ESCAPED: Readonly<Record<string, string>> = {
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '"': '\\"',
  '\\': '\\\\',
}

/** By byte. Everything except printable ASCII is escaped, in octal unless it has a short escape. */
const QUOTED = Array.from({ length: 256 }, (_, byte) => {
  const sign = String.fromCharCode(byte)
  return ESCAPED[sign] ?? (byte >= 0x20 && byte < 0x7f ? sign : `\\${byte.toString(8).padStart(3, '0')}`)
})

function quoted(bytes: Uint8Array): string {
  const out = Buffer.allocUnsafe(4 * bytes.length)
  let length = 0
  for (let at = 0; at < bytes.length; at++) {
    const text = QUOTED[bytes[at]!]!
    for (let i = 0; i < text.length; i++) out[length++] = text.charCodeAt(i)
  }
  return `"${out.toString('latin1', 0, length)}"`
}
