/** One-line texts of Raft's data, for traces, failures and scenarios. `5@2` is the entry at index 5, of term 2. */
import { type ConfState, type Message, MessageType, messageTypeName } from '../messages.ts'
import type { DriverLog } from '../log/raft-log.ts'

/** For example `1>2 App t3 after 5@2 [6@3..8@3] commit 5`. Fields that are zero or empty are left out. */
export function describeMessage(message: Message): string {
  const { type, from, to, term, reject, commit, snapshot, context } = message
  const words = [`${from}>${to}`, messageTypeName(type).replace(/^Msg/, '')]
  if (term > 0) words.push(`t${term}`)
  if (reject) words.push('rejected')
  words.push(...detailsOf(message))
  if (commit > 0) words.push(`commit ${commit}`)
  if (snapshot !== undefined) {
    const { metadata } = snapshot
    words.push(`${metadata.index}@${metadata.term}`, describeConfState(metadata.confState))
  }
  if (context !== undefined) words.push(describeContext(context))
  return words.join(' ')
}

/** The fields whose meaning depends on the type. */
function detailsOf({ type, index, logTerm, entries, reject, rejectHint }: Message): string[] {
  const timeout = rejectHint > 0 ? [`timeout ${rejectHint}ms`] : []
  const asked = entries[0]?.data
  const read = asked === undefined ? [] : [describeContext(asked)]
  switch (type) {
    case MessageType.MsgApp: {
      const ends = entries.filter((_, at) => at === 0 || at === entries.length - 1)
      return [`after ${index}@${logTerm}`, `[${ends.map((end) => `${end.index}@${end.term}`).join('..')}]`]
    }
    case MessageType.MsgAppResp:
      return reject ? [`index ${index}`, `hint ${rejectHint}@${logTerm}`] : [`index ${index}`]
    case MessageType.MsgPreVote:
    case MessageType.MsgVote:
      return [`last ${index}@${logTerm}`, ...timeout]
    case MessageType.MsgTimeoutNow:
      return timeout
    case MessageType.MsgProp:
      return [`${entries.length} ${entries.length === 1 ? 'entry' : 'entries'}`]
    case MessageType.MsgReadIndex:
      return read
    case MessageType.MsgReadIndexResp:
      return [`index ${index}`, ...read]
    default:
      return []
  }
}

/** A context is a text, or the number of a round of reads. */
function describeContext(bytes: Uint8Array): string {
  const isRound = bytes.length === 8 && bytes.includes(0)
  if (isRound) return `round ${new DataView(bytes.buffer, bytes.byteOffset).getFloat64(0)}`
  return JSON.stringify(String.fromCharCode(...bytes))
}

export function describeConfState({ voters, learners }: ConfState): string {
  return `voters ${voters.join() || 'none'}${learners.length > 0 ? ` learners ${learners.join()}` : ''}`
}

export function describeLog({ base, last, applied, committed, durable, submitted }: DriverLog): string {
  const cursors = `applied ${applied} committed ${committed} durable ${durable} submitted ${submitted}`
  return `log ${base.index}@${base.term}..${last.index}@${last.term} ${cursors}`
}
