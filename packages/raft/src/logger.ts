/** Receives Raft's log messages. Omit the methods of disabled levels: their messages are then never formatted. */
export interface Logger {
  debug?(text: string): void
  info?(text: string): void
  warn?(text: string): void
  error?(text: string): void
}

/** Formats an id for log lines: in hexadecimal, like etcd. */
export function hex(id: bigint): string {
  return id.toString(16)
}
