import { type AnyCodec, bytesOf, type etcdserverpb } from '@etcd-ts/api'
import { ExitCode, ExitError } from '../process/exit.ts'
import type { StandardOutput } from '../process/io.ts'
import { messageJson } from './json.ts'
import { headerFields } from './fields.ts'
import type { Style, TextFlags } from './style.ts'

const FORMATS = ['simple', 'json', 'fields', 'table', 'protobuf'] as const
export type Format = (typeof FORMATS)[number]

/** The format that `--write-out` selects. @throws ExitError if it is unknown */
export function formatOf(flags: TextFlags): Format {
  const format = FORMATS.find((name) => name === flags.text('write-out'))
  if (format === undefined) throw new ExitError(ExitCode.BadFeature, 'unsupported output format')
  return format
}

/** Renders one response in each format that the command supports. */
export type Views = { readonly [format in Format]?: () => string | Uint8Array }

/** @throws ExitError if the command does not support `format` */
export function checkFormat(format: Format, views: Views): NonNullable<Views[Format]> {
  const view = views[format]
  if (!view) throw new ExitError(ExitCode.BadFeature, `${format} not supported as output format`)
  return view
}

/** Prints the response in `format`. @throws ExitError if the command does not support it */
export function display(io: StandardOutput, format: Format, views: Views): void {
  const text = checkFormat(format, views)()
  if (text.length > 0) io.out(text)
}

export function messageViews<Message extends object>(
  codec: AnyCodec,
  message: Message,
): { readonly json: () => string; readonly protobuf: () => Uint8Array } {
  return {
    json: () => `${messageJson(codec, message)}\n`,
    protobuf: () => codec.encode(message),
  }
}

interface Done {
  readonly header: etcdserverpb.ResponseHeader | undefined
}

/** Shows `line` in the simple format, and the header of the response in the others. */
export function doneViews(codec: AnyCodec, response: Done, style: Style, line: string): Views {
  return {
    ...messageViews(codec, response),
    simple: () => bytesOf(`${line}\n`),
    fields: () => headerFields(response.header, style),
  }
}
