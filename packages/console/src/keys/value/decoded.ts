import { envelopeOf } from '../kubernetes/envelope.ts'
import { schemaOf } from '../kubernetes/schema.ts'
import { looksLikeProtobuf } from '../protobuf/detection.ts'
import { type FieldTree, fieldTree } from '../protobuf/field-tree.ts'

export interface Decoded extends FieldTree {
  /** False if the value may well parse by chance. The tree is then shown only on request. */
  readonly isLikely: boolean
}

/** Decodes a value as a Kubernetes object or another protobuf message. @returns undefined if it does not parse */
export function decoded(value: Uint8Array): Decoded | undefined {
  const envelope = envelopeOf(value)
  const tree = envelope ? fieldTree(envelope, schemaOf(envelope)) : fieldTree(value)
  return tree && { ...tree, isLikely: envelope !== undefined || looksLikeProtobuf(value) }
}
