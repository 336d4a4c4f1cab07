/** Formats a member or cluster id as in etcd's logs, v2 paths and HTTP headers: lower-case hex without padding. */
export function hexId(id: bigint): string {
  return id.toString(16)
}

/** Parses a hex id, accepting upper case and leading zeros. Returns undefined unless it is a valid 64-bit number. */
export function parseHexId(text: string): bigint | undefined {
  const digits = text.replace(/^0+(?=.)/, '')
  return /^[0-9a-f]{1,16}$/i.test(digits) ? BigInt(`0x${digits}`) : undefined
}
