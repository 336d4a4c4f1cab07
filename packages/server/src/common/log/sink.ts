/** A destination for log lines. No method throws, because a failing log must not stop the member. */
export interface Sink {
  /** @param line including its newline */
  write(line: string): void
  /** @see Logger.setBlocking */
  setBlocking?(isBlocking: boolean): void
  flush(): void
  close(): void
}

export function fanOut(sinks: readonly Sink[]): Sink {
  const [only] = sinks
  if (only !== undefined && sinks.length === 1) return only
  return {
    write: (line) => sinks.forEach((sink) => sink.write(line)),
    setBlocking: (isBlocking) => sinks.forEach((sink) => sink.setBlocking?.(isBlocking)),
    flush: () => sinks.forEach((sink) => sink.flush()),
    close: () => sinks.forEach((sink) => sink.close()),
  }
}
