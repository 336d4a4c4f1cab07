import { readFileSync } from 'node:fs'
import { rootCertificates } from 'node:tls'
import { messageOf } from '@etcd-ts/platform/error-texts'
import type { Io } from '../process/io.ts'

/**
 * The authorities that Node trusts, with those of NODE_EXTRA_CA_CERTS. `bin/etcdctl` keeps that variable from Node, which would
 * read the file at every start, while most commands need no TLS.
 *
 * @returns undefined when the variable adds none
 */
export function nodeAuthorities(io: Io): Buffer | undefined {
  const path = io.env['NODE_EXTRA_CA_CERTS'] ?? ''
  if (path === '') return undefined
  try {
    return Buffer.concat([Buffer.from(`${rootCertificates.join('\n')}\n`), readFileSync(path)])
  } catch (error) {
    io.err(`ignoring the certificates in NODE_EXTRA_CA_CERTS: ${messageOf(error)}\n`)
    return undefined
  }
}
