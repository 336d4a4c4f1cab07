import { mvccpb } from '@etcd-ts/api'
import { keyValueFields } from './fields.ts'
import { messageJson } from './json.ts'
import { pairLines } from './pairs.ts'
import type { Style } from './style.ts'

const { Event, EventType } = mvccpb

export function typeName(type: mvccpb.EventType): string {
  return type === EventType.DELETE ? 'DELETE' : 'PUT'
}

/** The simple format: the event type, the previous key-value pair if it was requested, and the new pair. */
export function eventLines({ type, kv, prevKv }: mvccpb.Event, hex: boolean): Uint8Array {
  const pairs = [prevKv, kv].filter((pair) => pair !== undefined)
  return Buffer.concat([Buffer.from(`${typeName(type)}\n`), pairLines(pairs, { hex })])
}

export function eventFields({ type, kv, prevKv }: mvccpb.Event, style: Style): string {
  const pair = kv === undefined ? '' : keyValueFields(kv, style)
  return `"Type" : ${typeName(type)}\n${prevKv === undefined ? '' : keyValueFields(prevKv, style, 'Prev')}${pair}`
}

export function eventsJson(events: readonly mvccpb.Event[]): string {
  return `[${events.map((event) => messageJson(Event, event)).join(',')}]`
}
