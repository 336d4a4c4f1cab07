export const ExitCode = {
  Success: 0,
  Error: 1,
  BadConnection: 2,
  InvalidInput: 3,
  BadFeature: 4,
  Interrupted: 5,
  Warnings: 6,
  Critical: 7,
  BadArguments: 128,
} as const
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode]

/** Makes the process exit with `code` after printing `Error: TEXT` to stderr. An empty text prints nothing. */
export class ExitError extends Error {
  override readonly name = 'ExitError'
  readonly code: number
  /** Printed after the error, on a terminal only. */
  readonly hint: string | undefined

  constructor(code: number, text: string, options?: ErrorOptions & { readonly hint?: string | undefined }) {
    super(text, options)
    this.code = code
    this.hint = options?.hint
  }
}

export function badArguments(text: string): ExitError {
  return new ExitError(ExitCode.BadArguments, text)
}
