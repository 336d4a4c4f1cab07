/** Texts about the keys of API 2. */

export const v2 = {
  keys: 'Keys of API 2',
  toOtherKeys: 'Keys of API 3',
  choose: 'API 2 has keys of its own. Choose one.',
  whySignIn: 'API 2 has users of its own. Sign in as one of them.',
  isClosed: 'The v2 API is closed while authentication is on. To use it, start the members with --enable-v2.',
  isUnprotected:
    'Authentication does not protect the v2 API: anonymous clients can use its keys. Start the members with --enable-v2=false, or enable v2 authentication and remove the role guest.',
  isDirectory: 'This is a directory.',
  asDirectory: 'A directory, for other keys',
  inDirectory: (entries: number, text: string) => (entries === 1 ? 'one entry' : `${text} entries`),
  noSuchDirectory: 'There is no such directory.',
  deleteDirectory: (keys: number, text: string) =>
    keys === 1 ? 'Delete the directory with one key?' : `Delete the directory with ${text} keys?`,
  isNotUndone: 'API 2 keeps no old values: this cannot be undone.',
  noHistory: 'API 2 keeps no old values. The page can put this one back right after.',
  atIndex: (index: number) => `index ${index}`,
  endsIn: (seconds: number) => `ends in ${seconds} s`,
  timeLimit: 'Time limit',
  endsAfter: 'Seconds until it ends',
  stays: 'It stays.',
}
