/**
 * Keys in a file, as `etcdctl get --prefix KEY -w json` prints them:
 *
 *     {"header":{"cluster_id":1,"member_id":2,"revision":7,"raft_term":3},"kvs":[{"key":"L2E=",...,"value":"eA=="},...],"count":9}
 *
 * Keys and values are in base64, so that no brace but those of JSON is in the file. A reader needs only the innermost objects: it takes
 * a file of any size, the answers of the JSON gateway, and a pair on each line.
 */
import { etcdserverpb, formatJson, JsonError, mvccpb, parseJson } from '@etcd-ts/api'

/** 64-bit numbers, which the JSON of gRPC has as strings and that of `etcdctl` has not. */
const NUMBERS =
  /("(?:cluster_id|member_id|revision|raft_term|create_revision|mod_revision|version|lease)":)"(\d+)"/g

/** What a file begins with. */
export function fileStart(header: etcdserverpb.ResponseHeader): string {
  return `{"header":${textOfMessage(etcdserverpb.ResponseHeader.toJson(header))},"kvs":[`
}

export function pairText(pair: mvccpb.KeyValue): string {
  return textOfMessage(mvccpb.KeyValue.toJson(pair))
}

/** What it ends with. */
export function fileEnd(count: number): string {
  return `],"count":${count}}\n`
}

function textOfMessage(json: Parameters<typeof formatJson>[0]): string {
  return formatJson(json).replace(NUMBERS, '$1$2')
}

/** What is in a file. */
export interface FilePart {
  /** The state that the pairs are of, where the file tells it. */
  readonly header?: etcdserverpb.ResponseHeader
  readonly pairs: readonly mvccpb.KeyValue[]
}

/** The file is none of this kind, or ends early. */
export class PairsFileError extends Error {
  override readonly name = 'PairsFileError'
}

const INNERMOST = /\{[^{}]*\}/g
/** What the end of an answer is found in. */
const TAIL_LENGTH = 100

/** Reads a file a part at a time. @throws PairsFileError */
export async function* partsOf(file: Blob): AsyncGenerator<FilePart, void, undefined> {
  const decoder = new TextDecoderStream(await encodingOf(file))
  const reader = file.stream().pipeThrough(decoder).getReader()
  let rest = ''
  let tail = ''
  let isAnswer = false
  for (;;) {
    const { done, value } = await reader.read()
    if (done) break
    isAnswer ||= /"kvs"\s*:/.test(rest + value)
    rest += value
    tail = (tail + value).slice(-TAIL_LENGTH)
    const objects = rest.match(INNERMOST) ?? []
    rest = rest.slice(rest.lastIndexOf('}') + 1)
    yield partIn(objects)
  }
  const isWhole = isAnswer ? /\][^[\]]*\}\s*$/.test(tail) : !rest.includes('{')
  if (!isWhole) throw new PairsFileError(tail)
}

/** Some shells write what a program prints in UTF-16. */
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
