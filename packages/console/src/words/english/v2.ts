export const v2 = {
  keys: 'v2 keys',
  toOtherKeys: 'v3 keys',
  choose: 'The v2 API has a separate keyspace. Select a key.',
  whySignIn: 'The v2 API has separate users. Sign in as a v2 user.',
  isClosed:
    'The v2 API is disabled while authentication is enabled. To use it, enable v2 authentication and remove the guest role, or open it to everybody with --enable-v2.',
  isDirectory: 'This is a directory.',
  asDirectory: 'Create a directory',
  inDirectory: (entries: number, text: string) => (entries === 1 ? '1 entry' : `${text} entries`),
  noSuchDirectory: 'Directory not found.',
  deleteDirectory: (keys: number, text: string) =>
    `Delete this directory and ${text} ${keys === 1 ? 'key' : 'keys'} in it?`,
  isNotUndone: 'The v2 API keeps no history, so this cannot be undone.',
  noHistory: 'The v2 API keeps no history. You can undo this only immediately afterwards.',
  atIndex: (index: number) => `index ${index}`,
  expiresIn: (seconds: number) => `expires in ${seconds} s`,
  setTtl: 'Set TTL',
  ttlSeconds: 'TTL (seconds)',
  noExpiry: 'No expiry',
}
