/** What saving a snapshot needs. A separate entry point, because the main one loads LMDB, which not every client's system has. */
export { writeFileFrom } from '../database/write-file.ts'
export { withCheckedDigest } from './check-digest.ts'
