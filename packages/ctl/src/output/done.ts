import { type AnyCodec, bytesOf, type etcdserverpb } from '@etcd-ts/api'
import type { Io } from '../process/io.ts'
import { type Format, display, messageViews } from './display.ts'
import { headerFields } from './fields.ts'

/** A response that has only a header. */
interface Done {
  readonly header: etcdserverpb.ResponseHeader | undefined
}

/** Prints `line` in the simple format, and the header of the response in the others. */
export function displayDone(io: Io, format: Format, codec: AnyCodec, answer: Done, line: string): void {
  display(io, format, {
    ...messageViews(codec, answer),
    simple: () => bytesOf(`${line}\n`),
    fields: () => headerFields(answer.header),
  })
}
