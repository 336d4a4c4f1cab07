/** Each contender for a lock or an election writes the key `NAME/LEASE`, with its lease ID in hexadecimal. */
export function contestNames(
  leases: readonly { readonly id: bigint; readonly keys: readonly string[] }[],
): string[] {
  const names = leases.flatMap(({ id, keys }) => {
    const end = `/${id.toString(16)}`
    return keys.filter((key) => key.endsWith(end)).map((key) => key.slice(0, -end.length))
  })
  return [...new Set(names)].toSorted()
}
