export { backUpMember } from './backup/back-up-member.ts'
export { checkData } from './check-data.ts'
export {
  adoptDatabase,
  type AdoptionPorts,
  convertDatabase,
  convertedOf,
  finishAdoption,
  removeUnusedDatabase,
} from './database/adopt-database.ts'
export { formatOf, rewriteDatabase, copyDatabase } from './database/copy-database.ts'
export {
  corruptionIn,
  describeCorruption,
  discardCorruptKeys,
  findCorruption,
} from './database/corruption.ts'
export { defragmentDatabase } from './database/defragment.ts'
export { clearMark, hasMark, setMark } from './database/marks.ts'
export { migrateDatabase } from './database/migrate-database.ts'
export {
  entriesBeyond,
  memberDatabase,
  ownDatabase,
  receivedDatabaseName,
} from './database/member-database.ts'
export { withDatabase } from './database/read-database.ts'
export { checkStorageVersion, checkSupported } from './storage-version.ts'
export { writeFileFrom } from './database/write-file.ts'
export { hashKvOf } from './database/hash-history.ts'
export { type DatabaseFacts, inspectDatabase } from './database/inspect-database.ts'
export { ConfigError } from './initial-cluster/config-error.ts'
export {
  type InitialCluster,
  formatInitialCluster,
  parseInitialCluster,
} from './initial-cluster/initial-cluster.ts'
export { type Resolver, type ServiceRecord, systemResolver } from './initial-cluster/resolver.ts'
export { type ResolvePorts, UrlComparer } from './initial-cluster/same-urls.ts'
export {
  type EndpointUrl,
  type UrlScheme,
  isSecure,
  isUnix,
  parseUrl,
  parseUrlList,
  socketPath,
  splitHostPort,
  unescapeZone,
  withHost,
} from './initial-cluster/urls.ts'
export {
  UnlistedNameError,
  checkDuplicates,
  verifyExisting,
  verifyNew,
} from './initial-cluster/verify-cluster.ts'
export { type BackupStore, directoryStore } from './continuous-backup/backup-store.ts'
export { BackupWriter } from './continuous-backup/backup-writer.ts'
export { Backups, type Position } from './continuous-backup/backups.ts'
export { type MemberHash, hashSaved } from './continuous-backup/hash-backups.ts'
export type { PolledCompaction, PolledLease, PolledState } from './continuous-backup/polled-rows.ts'
export { replayChanges } from './continuous-backup/replay-changes.ts'
export type { RestorePoint, RestoreTarget } from './continuous-backup/restore-point.ts'
export { type MemberLock, isMemberRunning, lockDataDirectory, lockMember } from './lock-member.ts'
export {
  type AppliedState,
  type ReplayedCluster,
  readAppliedState,
  takeSnapshot,
} from './log/applied-state.ts'
export { checkMatch, isRestored } from './log/check-match.ts'
export { isV2Call, proposalOf, versionSetBy } from './log/entry-support.ts'
export { type NewLog, createLog } from './log/create-log.ts'
export { forceNewCluster } from './log/force-new-cluster.ts'
export { LostLogError, LostSnapshotError, StaleDatabaseError, missingLog } from './log/lost-files.ts'
export { isOfRestore, pointOf, wholeLog } from './log/start-snapshot.ts'
export {
  type LogPosition,
  type StoredLog,
  lastEntryOf,
  openLog,
  readLog,
  salvageLog,
} from './log/stored-log.ts'
export { findV2Content, holdsV2Data } from './log/v2-content.ts'
export { HashGroups } from './members/hash-groups.ts'
export {
  type ClusterState,
  readClusterState,
  readClusterVersion,
  writeClusterState,
  writeV2ClusterState,
} from './members/cluster-state.ts'
export { confStateJson } from './members/conf-state.ts'
export { addedMemberId, bootstrapMemberId, clusterIdOf } from './members/ids.ts'
export { jsonFields } from './members/json-fields.ts'
export {
  type Member,
  type MemberAttributes,
  attributesJson,
  isPromotion,
  memberJson,
  membersJson,
  parseAttributes,
  parseMember,
  parseMembers,
  parseRaftAttributes,
  promotionJson,
  raftAttributesJson,
} from './members/member.ts'
export { memberNamed, newMembers } from './members/new-members.ts'
export { isRecovered, replacedIdsIn } from './members/replaced-clusters.ts'
export { type DataPaths, absenceOf, dataPaths, isBboltFile } from './paths.ts'
export { compareData } from './recovery/compare-data.ts'
export { type RecoveryPlan, planRecovery } from './recovery/plan.ts'
export { recoverCluster } from './recovery/recover-cluster.ts'
export { type LogHistory, type Survey, surveyDirectory, surveyRevision } from './recovery/survey.ts'
export type { Reporter } from './reporter.ts'
export { checkDigest } from './snapshot/check-digest.ts'
export { SKIPPED_REVISIONS, firstRevisionAfter, firstRevisionFor } from './snapshot/first-revision.ts'
export { frameV2Section, v2IndexIn } from './snapshot/v2-section.ts'
export { type V2Changes, replayV2Changes } from './continuous-backup/v2-rows.ts'
export { type RestoreOptions, checkFirstRevision, restoreSnapshot } from './snapshot/restore-snapshot.ts'
