/** The fields that all Kubernetes objects share (package `k8s.io.apimachinery`), and those of a Lease. */
import { EMPTY, textOf } from '@etcd-ts/api'
import type { KnownField, Schema } from '../protobuf/field-tree.ts'
import { contentAt, fieldsOf, integerOf } from '../protobuf/fields.ts'

/** Reads a `Time` or `MicroTime`, to the second. @returns undefined if it is not set or out of range */
export function timeOf(message: Uint8Array | undefined): Date | undefined {
  const seconds = fieldsOf(message ?? EMPTY)?.find(({ number, type }) => number === 1 && type === 'varint')
  const time = seconds && new Date(Number(integerOf(seconds)) * 1000)
  return Number.isNaN(time?.getTime()) ? undefined : time
}

/** The string at a path of field numbers, or '' if there is none. */
export function stringAt(message: Uint8Array | undefined, ...path: number[]): string {
  return textOf(contentAt(message, ...path) ?? EMPTY)
}

function time(name: string): KnownField {
  return { name, inline: (content) => timeOf(content)?.toISOString().replace('.000', '') }
}

/** An entry of a map from strings to strings. */
function entry(name: string): KnownField {
  const quoted = (content: Uint8Array, number: number): string => JSON.stringify(stringAt(content, number))
  return { name, inline: (it) => contentAt(it, 1) && `{ ${quoted(it, 1)}: ${quoted(it, 2)} }` }
}

const MANAGED_LENGTH_MAX = 60

/** The JSON of a managed field set is often longer than the object. kubectl hides it by default. */
function startOf(json: string): string {
  const start = json.slice(0, MANAGED_LENGTH_MAX).replaceAll(/['\s]/g, ' ')
  return `'${start}${json.length > MANAGED_LENGTH_MAX ? '…' : ''}'`
}

/** A schema from its fields. A string is a field of which only the name is known. */
function schema(fields: Readonly<Record<number, string | KnownField>>): Schema {
  const known = Object.entries(fields).map(([n, it]) => [n, typeof it === 'string' ? { name: it } : it])
  return Object.fromEntries(known) as Schema
}

const METADATA = schema({
  1: 'name',
  2: 'generateName',
  3: 'namespace',
  4: 'selfLink',
  5: 'uid',
  6: 'resourceVersion',
  7: 'generation',
  8: time('creationTimestamp'),
  9: time('deletionTimestamp'),
  10: 'deletionGracePeriodSeconds',
  11: entry('labels'),
  12: entry('annotations'),
  13: {
    name: 'ownerReferences',
    fields: schema({
      1: 'kind',
      3: 'name',
      4: 'uid',
      5: 'apiVersion',
      6: 'controller',
      7: 'blockOwnerDeletion',
    }),
  },
  14: 'finalizers',
  17: {
    name: 'managedFields',
    fields: schema({
      1: 'manager',
      2: 'operation',
      3: 'apiVersion',
      4: time('time'),
      6: 'fieldsType',
      7: { name: 'fieldsV1', inline: (content) => startOf(stringAt(content, 1)) },
      8: 'subresource',
    }),
  },
})

const LEASE_SPEC = schema({
  1: 'holderIdentity',
  2: 'leaseDurationSeconds',
  3: time('acquireTime'),
  4: time('renewTime'),
  5: 'leaseTransitions',
})

export function isLease(apiVersion: string, kind: string): boolean {
  return kind === 'Lease' && apiVersion.startsWith('coordination.k8s.io/')
}

/** The schema of the message that `envelopeOf` returns. */
export function schemaOf(envelope: Uint8Array): Schema {
  const spec = isLease(stringAt(envelope, 1, 1), stringAt(envelope, 1, 2)) && {
    name: 'spec',
    fields: LEASE_SPEC,
  }
  return schema({
    1: { name: 'typeMeta', fields: schema({ 1: 'apiVersion', 2: 'kind' }) },
    2: { name: 'object', fields: { 1: { name: 'metadata', fields: METADATA }, ...(spec && { 2: spec }) } },
    3: 'contentEncoding',
    4: 'contentType',
  })
}
