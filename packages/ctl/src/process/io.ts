export interface StandardOutput {
  /** @throws Error if the write fails, as on a full disk or a terminal that has been closed */
  out(chunk: string | Uint8Array): void
}

/** The input, output and environment of a command. Tests pass their own. */
export interface Io extends StandardOutput {
  /** The program name, used in log lines. */
  readonly program: string
  readonly env: Readonly<Record<string, string | undefined>>
  /** Whether standard error is a terminal. */
  readonly errIsTerminal: boolean
  /** Whether standard input is a regular file, so that reading it to its end cannot block. */
  readonly inIsFile?: boolean
  /** Redacts the passwords of URLs. Drops the text if the write fails. */
  err(text: string): void
  /** Resolves when all output has been written. */
  flush(): Promise<void>
  /**
   * For a command whose output is only status lines. From now on, lines wait for a slow reader in a bounded queue, and those
   * that cannot be written are dropped. Once `interrupted` has aborted, `flush` gives the reader only a moment. If standard
   * output has lost anything, the process does not exit with 0.
   */
  queueOutput?(interrupted?: AbortSignal): Promise<void>
  readAll(): Promise<Uint8Array>
  /** Reads a line without its terminator, which the last line may lack. Returns undefined at EOF. */
  readLine(): Promise<string | undefined>
  /** Prints `prompt`, by default to standard output, and reads a trimmed line. A terminal does not echo it. */
  readSecret(prompt: string, stream?: 'out' | 'err'): Promise<string>
}

/**
 * For the output of a command that runs for another purpose, such as holding a lease. As in etcd, it drops what it cannot write, so
 * that a logout or a full log disk does not end that command.
 */
export function statusOutput(io: StandardOutput): StandardOutput {
  return {
    out(chunk) {
      try {
        io.out(chunk)
      } catch {
        // The next write may succeed again.
      }
    },
  }
}
