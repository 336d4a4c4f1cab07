/**
 * Reads the serial numbers of certificate revocation lists (RFC 5280 section 5.1) in DER or PEM:
 *
 *     CertificateList ::= SEQUENCE { tbsCertList, signatureAlgorithm, signature }
 *     tbsCertList     ::= SEQUENCE { version INTEGER?, signature SEQUENCE, issuer SEQUENCE, thisUpdate Time,
 *                                    nextUpdate Time?, revokedCertificates SEQUENCE OF SEQUENCE { serial INTEGER, ... }?,
 *                                    [0] extensions? }
 *
 * Like etcd, it ignores signature and dates: the administrator is responsible for the file.
 */

import { derIn } from '@etcd-ts/platform'
import { DerReader, Tag } from '@etcd-ts/platform/tls'

/**
 * Reads all lists in a file.
 *
 * @throws Error if there is no list, or a damaged one
 */
export function revokedSerials(file: Uint8Array): ReadonlySet<bigint> {
  const lists = derIn(file, 'revocation list')
  try {
    return new Set(lists.flatMap(serialsOf))
  } catch (error) {
    throw new Error('the revocation list is damaged, or neither in PEM nor in DER', { cause: error })
  }
}

function serialsOf(list: Buffer): bigint[] {
  const fields = new DerReader(list).enter().enter()
  fields.optional(Tag.Integer)
  fields.read(Tag.Sequence)
  fields.read(Tag.Sequence)
  fields.time()
  if (fields.isNext(Tag.UtcTime) || fields.isNext(Tag.GeneralizedTime)) fields.read()
  if (!fields.isNext(Tag.Sequence)) return []
  // Not `integer`: a serial number that a tool wrote with a zero byte too many or too few still counts.
  return fields
    .enter()
    .each((entries) => BigInt(`0x${entries.enter().read(Tag.Integer).content.toString('hex')}`))
}
