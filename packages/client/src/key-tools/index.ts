/** Listing, export, import and undo, which `etcdctl` and the console share. Not part of the published client. */
export { isDenied, type Target } from '../history/requests.ts'
export { expiryCheck, restoreKeys } from '../history/undo.ts'
export { isAsWanted, type Skip, WriteError } from '../history/write-edits.ts'
export { applyImport, type Settled } from './apply-import.ts'
export {
  type Child,
  type Children,
  type FolderPart,
  type KeyReader,
  childOf,
  readChildren,
} from './children.ts'
export { exportKeys } from './export-keys.ts'
export { FileError } from './json-objects.ts'
export { checkFile, type FileSource, type KeyFile } from './key-file.ts'
export { type PageOptions, pagesOf, wireRange } from './pages.ts'
export { type Change, type Plan, planRevision } from './plan-import.ts'
export { type PreviewedChange, previewImport } from './preview-import.ts'
