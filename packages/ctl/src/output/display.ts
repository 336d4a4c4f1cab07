import type { AnyCodec } from '@etcd-ts/api'
import type { FlagSet } from '../cli/flags.ts'
import { ExitCode, ExitError } from '../process/exit.ts'
import type { Io } from '../process/io.ts'
import { messageJson } from './json.ts'

const FORMATS = ['simple', 'json', 'fields', 'table', 'protobuf'] as const
export type Format = (typeof FORMATS)[number]

/** The format that `--write-out` names. @throws ExitError when there is no such format */
export function formatOf(flags: FlagSet): Format {
  const format = FORMATS.find((name) => name === flags.text('write-out'))
  if (format === undefined) throw new ExitError(ExitCode.BadFeature, 'unsupported output format')
  return format
}

/** One response in each format. A missing format is an error. */
export type Views = { readonly [format in Format]?: () => string | Uint8Array }

/** @throws ExitError when there is no view of `format` */
export function checkFormat(format: Format, views: Views): NonNullable<Views[Format]> {
  const view = views[format]
  if (!view) throw new ExitError(ExitCode.BadFeature, `${format} not supported as output format`)
  return view
}

/** Prints the view of `format`. @throws ExitError when there is none */
export function display(io: Io, format: Format, views: Views): void {
  const text = checkFormat(format, views)()
  if (text.length > 0) io.out(text)
}

/** The formats that need only the message of a response. */
export function messageViews<Message extends object>(
  codec: AnyCodec,
  message: Message,
): { readonly json: () => string; readonly protobuf: () => Uint8Array } {
  return {
    json: () => `${messageJson(codec, message)}\n`,
    protobuf: () => codec.encode(message),
  }
}
