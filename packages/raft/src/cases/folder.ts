import { join, resolve } from 'node:path'
import { repositoryRoot, sharedFolder, skipWithoutShared } from '@etcd-ts/testkit'

const chosen = process.env['RAFT_TESTDATA']

/** The directory of the case files: `$RAFT_TESTDATA`, or `raft-testdata` among the recordings of etcd. */
export const caseFolder =
  chosen === undefined ? join(sharedFolder, 'raft-testdata') : resolve(repositoryRoot, chosen)

/** Why the cases cannot be run, or false if they can. */
export const reasonToSkip = chosen === undefined && skipWithoutShared
