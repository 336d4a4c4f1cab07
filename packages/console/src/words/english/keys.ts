/** Texts about keys: the tree, folders, files, values and their history. */

export const keys = {
  // ---- the tree
  search: 'Search',
  searchHint: 'Keys that begin with …',
  searchMore: 'Search in names and values',
  partOfKey: 'Part of the key',
  partOfValue: 'Part of the value',
  bytesAtLeast: 'Bytes, at least',
  lease: 'Lease',
  leaseHint: 'its id, or * for any',
  found: (found: number, text: string, looked: string, total: string | undefined) =>
    `${found === 1 ? 'One key' : `${text} keys`} found in ${looked}${total === undefined ? '' : ` of ${total}`}.`,
  moreBelow: 'Scroll down for more.',
  stop: 'Stop',
  newKey: 'New key',
  name: 'Name',
  slashesMakeFolders: 'Slashes make folders: /config/color lies in /config/.',
  goOn: 'Go on',
  existsAlready: 'There is such a key already.',
  reading: 'Reading …',
  unsaved: 'Not saved yet',
  mayReadNothing: 'You may read no keys. Whoever looks after the cluster can give you a role.',
  emptyStore: 'There are no keys yet.',
  firstKey: 'Create the first key',
  noneBeginsSo: 'No key begins so.',
  createIt: 'Create it',
  chooseKey: 'Choose a key, or press / to search.',
  backToKeys: 'Back to the keys',

  // ---- a folder
  everyKey: 'All keys',
  keysInFolder: (keys: number, text: string) => (keys === 1 ? 'one key' : `${text} keys`),
  newKeyHere: 'New key here',
  deleteAll: 'Delete all',
  deleteKeys: (keys: number, text: string) => (keys === 1 ? 'Delete one key?' : `Delete ${text} keys?`),
  folderChangedMeanwhile:
    'Somebody else has changed keys here meanwhile, so that nothing was deleted. Look again.',
  restoredKeys: (restored: number, others: number) =>
    others === 0
      ? `${restored} keys are as they were.`
      : `${restored} keys are as they were; ${others} could not be put back.`,
  changesSince: 'Changes since revision',
  noChanges: 'Nothing has changed since then.',
  andMore: 'There are more than are shown here.',
  putAllBack: (revision: number) => `Put all back as at revision ${revision}`,

  // ---- keys in a file
  files: 'Files',
  saveAsFile: 'Save as a file',
  readFile: 'Read a file …',
  stepsDone: (done: string, total: string | undefined) =>
    total === undefined ? `${done} keys` : `${done} of ${total} keys`,
  noPairsFile: (found: string) =>
    `The file has no keys, or a part of it is missing${found === '' ? '' : `, at “${found}”`}. Choose one that this page or “etcdctl get --prefix KEY -w json” has saved.`,
  fileIsSame: 'All keys in the file are here, with the same values.',
  fileWould: (created: string, changed: string, same: string) =>
    `New keys: ${created}. Other values: ${changed}. The same as here: ${same}.`,
  replaceNewer: (newer: number, text: string) =>
    newer === 1
      ? 'Also replace one key that was changed here after the file was saved'
      : `Also replace ${text} keys that were changed here after the file was saved`,
  differenceTypes: { created: 'new', changed: 'other', newer: 'newer here' },
  writeKeys: (keys: number, text: string) => (keys === 1 ? 'Write one key' : `Write ${text} keys`),
  fileWritten: (keys: number, text: string, changed: number, expired: number) =>
    [
      keys === 1 ? 'One key was written.' : `${text} keys were written.`,
      changed > 0 && `Left alone, since somebody has changed them meanwhile: ${changed}.`,
      expired > 0 && `Left alone, since their lease has ended: ${expired}.`,
    ]
      .filter(Boolean)
      .join(' '),

  // ---- a key
  value: 'Value',
  format: 'Format',
  formats: { text: 'Text', json: 'JSON', yaml: 'YAML', hex: 'Bytes' },
  atRevision: (revision: number) => `revision ${revision}`,
  timesWritten: (times: number, text: string) => (times === 1 ? 'written once' : `written ${text} times`),
  hasLease: 'ends with its lease',
  endsIn: (seconds: number) => `ends in ${seconds} s, unless its lease is renewed`,
  noEditor:
    'The editor cannot be loaded, since the member that has it does not answer. Open the console of another member.',
  noSuchKey: 'There is no such key.',
  create: 'Create',
  edit: 'Edit',
  save: 'Save',
  saveKeys: 'Ctrl+S',
  saved: (revision: number) => `Saved at revision ${revision}.`,
  discard: 'Discard',
  discarded: 'Your text was discarded.',
  indent: 'Indent',
  unpacked: 'Unpacked',
  isPacked: (size: string) => `This is packed with gzip: ${size} when unpacked.`,
  isPackedAgain: 'This is packed with gzip, and will be again when it is saved.',
  isEditedAsStored:
    'It is part of a larger value, which would not fit another text: editing shows the bytes.',
  wrongLine: (line: number, format: string) =>
    `Line ${line} is not valid ${format}. It can be saved all the same.`,
  noHex: (found: string) => `“${found}” is no byte. Bytes are written as two digits from 0 to f.`,
  changedMeanwhile: 'Somebody else has changed this key meanwhile.',
  deletedMeanwhile: 'Somebody else has deleted this key meanwhile.',
  showBoth: 'Show both',
  createAnew: 'Create it anew',
  merging: (revision: number) =>
    `Revision ${revision} is somebody else's. Where it differs, choose theirs or keep yours; then save.`,
  mergeControls: { accept: 'Keep mine', reject: 'Take theirs' },
  delete: 'Delete',
  deleteKey: 'Delete this key?',
  deletionIsUndone: 'You can put it back as long as its history is kept.',
  deleted: 'Deleted.',
  /** What the editor says, by its own English words; those that are missing stay English. */
  editor: {} as Readonly<Record<string, string>>,

  // ---- its history
  history: 'History',
  now: 'current',
  older: 'Older ones',
  lookForOthers: 'Look for deleted values',
  noHistory: 'Nothing is known of an earlier key of this name.',
  compactedBefore: 'What was before has been compacted.',
  asItWas: (revision: number) => `This is how it was at revision ${revision}.`,
  isStillSo: (revision: number) => `It has not changed since revision ${revision}.`,
  showNow: 'Show it as it is now',
  wasNoKey: 'There was no such key then.',
  compare: 'Compare',
  beside: { nothing: 'The value alone', before: 'What this change did', now: 'Compared with now' },
  putBack: 'Put it back so',
  restored: 'It is as it was.',
}
