// The etcd that our responses to v3 requests are compared with.
import { findEtcd, ourServer, skipWithout } from '@etcd-ts/testkit'

const etcd = findEtcd('3.7')

/** The `skip` option of tests that need `oracle`. */
export const skipWithoutOracle = skipWithout(etcd, 'etcd 3.7') ?? false

/** Falls back to our server if etcd is missing, in which case the tests are skipped. */
export const oracle = etcd?.server ?? ourServer()
