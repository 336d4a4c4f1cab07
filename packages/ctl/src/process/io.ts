/** The input, output and environment of a command. Tests pass their own. */
export interface Io {
  /** The program name, used in log lines. */
  readonly program: string
  readonly env: Readonly<Record<string, string | undefined>>
  /** Whether standard error is a terminal. */
  readonly errIsTerminal: boolean
  out(chunk: string | Uint8Array): void
  err(text: string): void
  /** Resolves when all output has been written. */
  flush(): Promise<void>
  readAll(): Promise<Uint8Array>
  /** Reads a line without its terminator, which the last line may lack. Returns undefined at EOF. */
  readLine(): Promise<string | undefined>
  /** Prints `prompt`, by default to standard output, and reads a trimmed line. A terminal does not echo it. */
  readSecret(prompt: string, stream?: 'out' | 'err'): Promise<string>
}
