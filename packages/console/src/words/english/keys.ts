/** Texts about keys: the tree, folders, files, values and their history. */

export const keys = {
  // ---- the tree
  search: 'Search',
  searchHint: 'Filter by prefix…',
  searchMore: 'Search keys and values',
  keyContains: 'Key contains',
  valueContains: 'Value contains',
  minimumSize: 'Minimum size (bytes)',
  lease: 'Lease',
  leaseHint: 'Lease ID, or * for any',
  found: (found: number, text: string, scanned: string, total: string | undefined) =>
    `${text} ${found === 1 ? 'match' : 'matches'}, ${scanned}${total === undefined ? '' : ` of ${total}`} keys scanned.`,
  moreBelow: 'Scroll down for more.',
  stop: 'Stop',
  newKey: 'New key',
  name: 'Name',
  slashesMakeFolders: 'Slashes group keys into folders: /config/color appears in /config/.',
  continue: 'Continue',
  existsAlready: 'The key already exists.',
  reading: 'Loading…',
  unsaved: 'Unsaved changes',
  mayReadNothing: 'You do not have permission to read any keys. Ask an administrator for a role.',
  emptyStore: 'There are no keys yet.',
  firstKey: 'Create the first key',
  findAnywhere: 'Find it anywhere in a key',
  noKeysWithPrefix: 'No keys have this prefix.',
  createIt: 'Create this key',
  chooseKey: 'Select a key, or press / to search.',
  backToKeys: 'Back to keys',

  // ---- a folder
  everyKey: 'All keys',
  keysInFolder: (keys: number, text: string) => (keys === 1 ? '1 key' : `${text} keys`),
  newKeyHere: 'New key here',
  deleteAll: 'Delete all',
  deleteKeys: (keys: number, text: string) => (keys === 1 ? 'Delete 1 key?' : `Delete ${text} keys?`),
  folderConflict:
    'Nothing was deleted, because another client modified keys in this folder. Review the changes and try again.',
  restoredKeys: (restored: number, others: number) =>
    `Restored ${restored} ${restored === 1 ? 'key' : 'keys'}${others === 0 ? '' : `; ${others} could not be restored`}.`,
  changesSince: 'Changes since revision',
  noChanges: 'No changes since that revision.',
  andMore: 'More entries are not shown.',
  restoreAll: (revision: number) => `Restore all to revision ${revision}`,
  sizes: {
    title: 'Keys and subfolders',
    columns: { name: 'Name', keys: 'Keys', live: 'Live', history: 'History', total: 'Total' },
    hints: {
      name: 'Sort by name',
      keys: 'The number of keys that exist',
      live: 'The current keys and values',
      history: 'Older values and deleted keys, which a compaction removes',
      total: 'The space that counts against the quota',
    },
    live: (size: string) => `${size} live`,
    history: (size: string) => `${size} of history`,
    historyUnknown: 'This member does not report the size of the history',
    page: (first: string, last: string, rows: string) => `${first}–${last} of ${rows}`,
    previous: 'Previous',
    next: 'Next',
    omitted: (shown: string, all: string) =>
      `The table has the ${shown} largest of ${all} entries. The tree lists all keys by name.`,
    restricted: 'Only the keys that you may read are counted.',
  },

  // ---- import and export
  files: 'Import and export',
  export: 'Export',
  import: 'Import…',
  stepsDone: (done: string, total: string | undefined) =>
    total === undefined ? `${done} keys` : `${done} of ${total} keys`,
  invalidFile: (cause: string) => `The file cannot be imported: ${cause}`,
  importStopped: (line: number, unknown: number) =>
    `The import stopped at line ${line}.${unknown > 0 ? ` Of the next changes, ${unknown} may have been made.` : ''}`,
  fileIsSame: 'All keys in the file already exist with the same values.',
  fileWould: (created: string, changed: string, same: string) =>
    `New: ${created}. Changed: ${changed}. Unchanged: ${same}.`,
  replaceNewer: (newer: number, text: string) =>
    `Also overwrite ${text} ${newer === 1 ? 'key' : 'keys'} modified after the export`,
  differenceTypes: {
    created: 'new',
    changed: 'changed',
    newer: 'conflict',
    expired: 'lease expired',
    denied: 'denied',
  },
  wasDeleted: { certainly: 'deleted after the export', possibly: 'new, or deleted after the export' },
  recreatesDeleted: (keys: number, text: string) =>
    `${text} of the new keys ${keys === 1 ? 'was' : 'were'} deleted after the export.`,
  mayBeStale: 'Keys are read from one member without a quorum, and may be stale.',
  keepHistory: (revision: number) =>
    `Do not compact beyond revision ${revision}: that would discard the values to restore.`,
  undoStopped: (unknown: number) =>
    `The undo is incomplete.${unknown > 0 ? ` ${unknown} more may have been restored.` : ''}`,
  writeKeys: (keys: number, text: string) => (keys === 1 ? 'Import 1 key' : `Import ${text} keys`),
  fileWritten: (
    keys: number,
    text: string,
    changed: number,
    expired: number,
    denied: number,
    tooLarge: number,
  ) =>
    [
      keys === 1 ? 'Imported 1 key.' : `Imported ${text} keys.`,
      changed > 0 && `Skipped ${changed} because of concurrent writes.`,
      expired > 0 && `Skipped ${expired} because of expired leases.`,
      denied > 0 && `Skipped ${denied} because of missing permissions.`,
      tooLarge > 0 && `Skipped ${tooLarge} because of the request size limit.`,
    ]
      .filter(Boolean)
      .join(' '),

  // ---- a key
  value: 'Value',
  format: 'Format',
  formats: { text: 'Text', json: 'JSON', yaml: 'YAML', hex: 'Hex', protobuf: 'Protobuf' },
  treeIsCut: 'Only the first fields are shown. The Hex format shows the whole value.',
  atRevision: (revision: number) => `revision ${revision}`,
  keyVersion: (text: string) => `version ${text}`,
  hasLease: 'attached to a lease',
  expiresIn: (seconds: number) => `expires in ${seconds} s unless its lease is renewed`,
  noEditor:
    'The editor could not be loaded, because the member that serves it is unreachable. Open the console on another member.',
  noSuchKey: 'Key not found.',
  create: 'Create',
  edit: 'Edit',
  save: 'Save',
  saveKeys: 'Ctrl+S',
  saved: (revision: number) => `Saved at revision ${revision}.`,
  discard: 'Discard',
  discarded: 'Changes discarded.',
  indent: 'Pretty-print',
  unpacked: 'Decompress',
  isPacked: (size: string) => `This value is gzip-compressed (${size} uncompressed).`,
  isPackedAgain: 'This value is gzip-compressed and will be compressed again on save.',
  isEditedAsStored:
    'It is embedded in a larger value that cannot be rewritten safely, so editing shows the raw bytes.',
  wrongLine: (line: number, format: string) => `Line ${line} is not valid ${format}. You can still save it.`,
  noHex: (found: string) => `“${found}” is not a valid byte. Write each byte as two hexadecimal digits.`,
  modifiedConcurrently: 'Another client has modified this key.',
  deletedConcurrently: 'Another client has deleted this key.',
  resolveConflict: 'Resolve conflict',
  recreate: 'Recreate key',
  merging: (revision: number) =>
    `Another client wrote revision ${revision}. For each difference, keep your text or take theirs, and then save.`,
  mergeControls: { accept: 'Keep mine', reject: 'Take theirs' },
  delete: 'Delete',
  deleteKey: 'Delete this key?',
  canUndoDeletion: 'You can undo this until the history is compacted.',
  deleted: 'Deleted.',
  /** Translations of CodeMirror's phrases, keyed by their English text. */
  editor: {} as Readonly<Record<string, string>>,

  // ---- a Kubernetes object
  kubernetes: {
    object: 'Kubernetes object',
    kind: 'Kind',
    namespace: 'Namespace',
    labels: 'Labels',
    created: 'Created',
    deleted: 'Deletion time',
    holder: 'Holder',
    renewed: 'Renewed',
    isEncrypted: (provider: string, name: string) =>
      `Kubernetes has encrypted this value at rest (${provider}, “${name}”). Use kubectl to read it.`,
  },

  // ---- recent changes
  times: (text: string) => `${text} times`,
  heartbeats: 'Updated repeatedly',
  moreHeartbeats: 'Filter by key to see the others.',

  // ---- history
  history: 'History',
  now: 'current',
  older: 'Show older versions',
  findDeleted: 'Find deleted versions',
  noHistory: 'No earlier versions of this key were found.',
  compactedBefore: 'Earlier versions have been compacted.',
  showingRevision: (revision: number) => `Showing the value at revision ${revision}.`,
  unchangedSince: (revision: number) => `Unchanged since revision ${revision}.`,
  showNow: 'Show current value',
  wasNoKey: 'The key did not exist at that revision.',
  compare: 'Compare',
  diffBase: { nothing: 'Value only', before: 'Diff with previous version', now: 'Diff with current value' },
  restore: 'Restore this version',
  restored: 'Value restored.',
}
