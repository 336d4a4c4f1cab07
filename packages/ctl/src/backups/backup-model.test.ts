// @tier ci
// @schedule first
// Random histories: what a backup or a recovery returns is what the cluster had, and what it reports as missing is what is missing.
import { test } from 'node:test'
import { seeds, underSeed } from '@etcd-ts/testkit'
import { runBackupHistory } from '../testing/backup-run.ts'
import { runRecoveryHistory } from '../testing/recovery-run.ts'

for (const seed of seeds({ ci: 1, local: 1, lowMax: 2 })) {
  void test(`a continuous backup restores what the cluster had, seed ${seed}`, (t) =>
    underSeed(seed, () => runBackupHistory(t, seed)))
  void test(`offline tools and recovery find what a crash has left, seed ${seed}`, (t) =>
    underSeed(seed, () => runRecoveryHistory(t, seed)))
}
