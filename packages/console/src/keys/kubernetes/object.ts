/** Recognizes what a Kubernetes API server stores: protobuf for built-in kinds, JSON for the others, or ciphertext. */
import { EMPTY, textOf } from '@etcd-ts/api'
import { contentAt, fieldsOf } from '../protobuf/fields.ts'
import { envelopeOf } from './envelope.ts'
import { isLease, stringAt, timeOf } from './schema.ts'

/** A string that is not set is empty. */
export interface KubernetesObject {
  readonly apiVersion: string
  readonly kind: string
  readonly name: string
  readonly namespace: string
  readonly labels: readonly (readonly [name: string, value: string])[]
  readonly created: Date | undefined
  /** Set once the object's deletion has been requested. */
  readonly deleted: Date | undefined
  /** Only for a Lease. */
  readonly lease?: { readonly holder: string; readonly renewed: Date | undefined }
}

/** @returns undefined if the value is not a Kubernetes object, or is encrypted */
export function kubernetesObject(value: Uint8Array): KubernetesObject | undefined {
  const envelope = envelopeOf(value)
  const object = envelope ? fromProtobuf(envelope) : fromJson(value)
  return object?.kind && object.apiVersion ? object : undefined
}

function fromProtobuf(envelope: Uint8Array): KubernetesObject {
  const [apiVersion, kind] = [stringAt(envelope, 1, 1), stringAt(envelope, 1, 2)]
  const [metadata, spec] = [contentAt(envelope, 2, 1), contentAt(envelope, 2, 2)]
  const labels = fieldsOf(metadata ?? EMPTY)?.filter(({ number }) => number === 11) ?? []
  return {
    apiVersion,
    kind,
    name: stringAt(metadata, 1),
    namespace: stringAt(metadata, 3),
    labels: labels.map(({ content }) => [stringAt(content, 1), stringAt(content, 2)]),
    created: timeOf(contentAt(metadata, 8)),
    deleted: timeOf(contentAt(metadata, 9)),
    ...(isLease(apiVersion, kind) && {
      lease: { holder: stringAt(spec, 1), renewed: timeOf(contentAt(spec, 4)) },
    }),
  }
}

const OPENING_BRACE = 0x7b

function fromJson(value: Uint8Array): KubernetesObject | undefined {
  const object = value[0] === OPENING_BRACE ? parsed(textOf(value)) : {}
  if (object['metadata'] === undefined) return undefined
  const [apiVersion, kind] = [asString(object['apiVersion']), asString(object['kind'])]
  const [metadata, spec] = [asRecord(object['metadata']), asRecord(object['spec'])]
  return {
    apiVersion,
    kind,
    name: asString(metadata['name']),
    namespace: asString(metadata['namespace']),
    labels: Object.entries(asRecord(metadata['labels'])).map(([name, text]) => [name, asString(text)]),
    created: asTime(metadata['creationTimestamp']),
    deleted: asTime(metadata['deletionTimestamp']),
    ...(isLease(apiVersion, kind) && {
      lease: { holder: asString(spec['holderIdentity']), renewed: asTime(spec['renewTime']) },
    }),
  }
}

function parsed(text: string): Record<string, unknown> {
  try {
    return asRecord(JSON.parse(text))
  } catch {
    return {}
  }
}

function asRecord(json: unknown): Record<string, unknown> {
  return typeof json === 'object' && json !== null ? (json as Record<string, unknown>) : {}
}

function asString(json: unknown): string {
  return typeof json === 'string' ? json : ''
}

function asTime(json: unknown): Date | undefined {
  const ms = Date.parse(asString(json))
  return Number.isNaN(ms) ? undefined : new Date(ms)
}

const PREFIX_BYTES_MAX = 256

/**
 * Reads the prefix of a value that is encrypted at rest: `k8s:enc:PROVIDER:VERSION:NAME:`. The name is that of the key
 * or the KMS plugin in the API server's configuration.
 */
export function encryptionOf(
  value: Uint8Array,
): { readonly provider: string; readonly name: string } | undefined {
  const [, provider, name] =
    /^k8s:enc:(\w+):v\d+:([ -9;-~]+):/.exec(textOf(value.subarray(0, PREFIX_BYTES_MAX))) ?? []
  return provider === undefined || name === undefined ? undefined : { provider, name }
}

/** Each API server keeps a key with its address on a lease. @returns that address, or undefined for any other key */
export function apiServerOf(key: string, value: Uint8Array): string | undefined {
  const [, address] = /\/masterleases\/([^/]+)$/.exec(key) ?? []
  return address !== undefined && kubernetesObject(value)?.kind === 'Endpoints' ? address : undefined
}
