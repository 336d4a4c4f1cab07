export const ExitCode = {
  BadArguments: 1,
  BadConnection: 2,
  UnknownCommand: 3,
  ServerError: 4,
  ClusterNotHealthy: 5,
} as const
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode]

/** Makes the process exit with `code` after printing a line to stderr. An empty text prints nothing. */
export class Failure extends Error {
  override readonly name = 'Failure'
  readonly code: ExitCode

  constructor(code: ExitCode, text: string, options?: ErrorOptions) {
    super(text, options)
    this.code = code
  }
}

interface Detailed extends Error {
  /** Additional lines, each terminated by a newline. */
  readonly detail: string
}

/** Builds the failure that most commands print: `Error:`, two spaces, the message, and any details. */
export function failed(code: ExitCode, cause: Error | string): Failure {
  if (typeof cause === 'string') return new Failure(code, `Error:  ${cause}`)
  const { detail } = cause as Partial<Detailed>
  return new Failure(code, `Error:  ${cause.message}${detail === undefined ? '' : `\n${detail}`}`, { cause })
}
