/** Listing, export and import, which `etcdctl` and the console share. Not part of the published client. */
export { applyImport, ImportError, type Settled } from './apply-import.ts'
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
export { type Change, type Plan, planImport, planRevision } from './plan-import.ts'
export type { Target } from './requests.ts'
