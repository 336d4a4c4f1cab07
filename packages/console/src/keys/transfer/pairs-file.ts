/**
 * The export format, which is the output of `etcdctl get --prefix KEY -w json`:
 *
 *     {"header":{"cluster_id":1,"member_id":2,"revision":7,"raft_term":3},"kvs":[{"key":"L2E=",...,"value":"eA=="},...],"count":9}
 *
 * Keys and values are base64, so every brace in the file is JSON syntax. The reader therefore only matches the
 * innermost objects. That lets it stream a file of any size, and also accept JSON gateway responses and one pair per
 * line.
 */
import { etcdserverpb, formatJson, JsonError, mvccpb, parseJson } from '@etcd-ts/api'

/** 64-bit fields, which are strings in protobuf JSON but numbers in the output of `etcdctl`. */
const NUMBERS =
  /("(?:cluster_id|member_id|revision|raft_term|create_revision|mod_revision|version|lease)":)"(\d+)"/g

export function fileStart(header: etcdserverpb.ResponseHeader): string {
  return `{"header":${textOfMessage(etcdserverpb.ResponseHeader.toJson(header))},"kvs":[`
}

export function pairText(pair: mvccpb.KeyValue): string {
  return textOfMessage(mvccpb.KeyValue.toJson(pair))
}

export function fileEnd(count: number): string {
  return `],"count":${count}}\n`
}

function textOfMessage(json: Parameters<typeof formatJson>[0]): string {
  return formatJson(json).replace(NUMBERS, '$1$2')
}

/** The objects parsed from one chunk of a file. */
export interface FilePart {
  /** The response header, if this chunk contains it. */
  readonly header?: etcdserverpb.ResponseHeader
  readonly pairs: readonly mvccpb.KeyValue[]
}

export class PairsFileError extends Error {
  override readonly name = 'PairsFileError'
}

const INNERMOST = /\{[^{}]*\}/g
/** This many trailing characters are kept to detect a truncated file. */
const TAIL_LENGTH = 100

/** Parses a file chunk by chunk. @throws PairsFileError */
export async function* partsOf(file: Blob): AsyncGenerator<FilePart, void, undefined> {
  const decoder = new TextDecoderStream(await encodingOf(file))
  const reader = file.stream().pipeThrough(decoder).getReader()
  let rest = ''
  let tail = ''
  let isResponse = false
  for (;;) {
    const { done, value } = await reader.read()
    if (done) break
    isResponse ||= /"kvs"\s*:/.test(rest + value)
    rest += value
    tail = (tail + value).slice(-TAIL_LENGTH)
    const objects = rest.match(INNERMOST) ?? []
    rest = rest.slice(rest.lastIndexOf('}') + 1)
    yield partIn(objects)
  }
  const isWhole = isResponse ? /\][^[\]]*\}\s*$/.test(tail) : !rest.includes('{')
  if (!isWhole) throw new PairsFileError(tail)
}

/** Some shells write redirected output as UTF-16. */
async function encodingOf(file: Blob): Promise<string> {
  const [first, second] = new Uint8Array(await file.slice(0, 2).arrayBuffer())
  if (first === 0xff && second === 0xfe) return 'utf-16le'
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8'
}

function partIn(objects: readonly string[]): FilePart {
  const pairs: mvccpb.KeyValue[] = []
  let header: etcdserverpb.ResponseHeader | undefined
  for (const text of objects) {
    try {
      const json = parseJson(text)
      if (/"cluster_id"/.test(text)) header = etcdserverpb.ResponseHeader.fromJson(json)
      else pairs.push(mvccpb.KeyValue.fromJson(json))
    } catch (error) {
      if (!(error instanceof JsonError)) throw error
      throw new PairsFileError(text.slice(0, 40), { cause: error })
    }
  }
  if (pairs.some(({ key }) => key.length === 0)) throw new PairsFileError('{}')
  return { ...(header && { header }), pairs }
}
