/** The input, output and environment of a command. Tests pass their own. */
export interface Io {
  /** The program's name, which its log tells. */
  readonly program: string
  readonly env: Readonly<Record<string, string | undefined>>
  out(chunk: string | Uint8Array): void
  err(text: string): void
  /** Resolves when all output has been written. */
  flush(): Promise<void>
  /** Reads all of standard input. */
  readAll(): Promise<Uint8Array>
  /** The next line without its end, which the last one need not have; undefined after that. */
  readLine(): Promise<string | undefined>
  /** Prints `prompt` and reads a line, without echo on a terminal and without the blanks around it. */
  readSecret(prompt: string): Promise<string>
}
