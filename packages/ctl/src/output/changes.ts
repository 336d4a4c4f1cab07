import { mvccpb } from '@etcd-ts/api'
import type { KeyChange } from '@etcd-ts/client'
import type { Views } from './display.ts'
import { messageJson } from './json.ts'
import { keyText, valueText } from './safe-text.ts'

export async function allOf(changes: AsyncIterable<KeyChange>): Promise<KeyChange[]> {
  const all: KeyChange[] = []
  for await (const change of changes) all.push(change)
  return all
}

export function changeViews(changes: readonly KeyChange[], { hex }: { readonly hex: boolean }): Views {
  return {
    simple: () => Buffer.concat(changes.map((change) => changeLines(change, hex))),
    json: () => `{"changes":[${changes.map(changeJson).join(',')}]}\n`,
  }
}

/** Prints the key, then the old value after `-` and the new value after `+`. */
function changeLines({ key, before, after }: KeyChange, hex: boolean): Uint8Array {
  const line = (sign: string, kv: mvccpb.KeyValue | undefined): string =>
    kv === undefined ? '' : `${sign}${valueText(kv.value, hex)}\n`
  return Buffer.from(`${keyText(key, hex)}\n${line('-', before)}${line('+', after)}`)
}

function changeJson({ key, before, after }: KeyChange): string {
  const shown = (kv: mvccpb.KeyValue | undefined): string =>
    kv === undefined ? 'null' : messageJson(mvccpb.KeyValue, kv)
  return `{"key":"${Buffer.from(key).toString('base64')}","before":${shown(before)},"after":${shown(after)}}`
}
