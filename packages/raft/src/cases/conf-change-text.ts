/** Membership changes as the case files write them. */
import { type ConfChangeSingle, ConfChangeType } from '../conf-change.ts'

const changeLetters: Record<ConfChangeType, string> = {
  [ConfChangeType.ConfChangeAddNode]: 'v',
  [ConfChangeType.ConfChangeAddLearnerNode]: 'l',
  [ConfChangeType.ConfChangeRemoveNode]: 'r',
  [ConfChangeType.ConfChangeUpdateNode]: 'u',
}

/** `v1 l2 r3 u4` */
export function describeConfChanges(changes: readonly ConfChangeSingle[]): string {
  return changes.map(({ type, nodeId }) => `${changeLetters[type] ?? 'unknown'}${nodeId}`).join(' ')
}

/** The text given to `parseConfChanges` is malformed. */
export class ConfChangeTextError extends Error {
  override readonly name = 'ConfChangeTextError'
}

/** Parses the format of `describeConfChanges`. @throws ConfChangeTextError */
export function parseConfChanges(text: string): ConfChangeSingle[] {
  const changes: ConfChangeSingle[] = []
  if (text.trim() === '') return changes
  for (const token of text.trim().split(/\s+/)) {
    if (token.length < 2) throw new ConfChangeTextError(`unknown token ${token}`)
    const type = typeOfLetter(token[0])
    if (type === undefined) throw new ConfChangeTextError(`unknown input: ${token}`)
    const digits = token.slice(1)
    if (!/^[0-9]+$/.test(digits)) {
      throw new ConfChangeTextError(`strconv.ParseUint: parsing "${digits}": invalid syntax`)
    }
    changes.push({ type, nodeId: BigInt(digits) })
  }
  return changes
}

function typeOfLetter(letter: string | undefined): ConfChangeType | undefined {
  return Object.values(ConfChangeType).find((type) => changeLetters[type] === letter)
}
