/**
 * Tells protobuf from other data. That a value parses proves little: "hi" does, and so do some percent of all short
 * random strings. It must also have the traits of a real message, whose fields are numbered from 1, are written in
 * order, and often hold text.
 */
import { fieldsOf, readableText } from './fields.ts'

/** Fewer than one in 10,000 random strings reach this. */
const EVIDENCE_MIN = 4
const TEXT_LENGTH_MIN = 3
const DEPTH_MAX = 4

export function looksLikeProtobuf(value: Uint8Array): boolean {
  return evidenceIn(value, DEPTH_MAX) >= EVIDENCE_MIN && readableText(value) === undefined
}

function evidenceIn(message: Uint8Array, depth: number): number {
  let evidence = 0
  let previous = 0
  for (const { number, type, content } of fieldsOf(message) ?? []) {
    const step = number - previous
    previous = number
    if (step === 1) evidence += 2
    else if (step >= 0 && step <= 3) evidence += 1
    if (type === 'bytes' && content.length >= TEXT_LENGTH_MIN && readableText(content) !== undefined)
      return EVIDENCE_MIN
    if (type === 'bytes' && depth > 0) evidence += evidenceIn(content, depth - 1)
    if (evidence >= EVIDENCE_MIN) break
  }
  return evidence
}
