import { execFileSync } from 'node:child_process'
import { findProgram, skipWithout } from '@etcd-ts/testkit'

const openssl = findProgram('openssl')
const version = openssl === undefined ? '' : execFileSync(openssl, ['version'], { encoding: 'utf8' })

/** The `skip` option of a test that runs the manual's `openssl` commands. On macOS, that program is LibreSSL, which lacks their flags. */
export const skipWithoutOpenssl = skipWithout(/^OpenSSL [3-9]/.test(version), 'OpenSSL 3')
