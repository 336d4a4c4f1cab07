/**
 * Reads the serial numbers from certificate revocation lists (RFC 5280 section 5.1) in DER or PEM:
 *
 *     CertificateList ::= SEQUENCE { tbsCertList, signatureAlgorithm, signature }
 *     tbsCertList     ::= SEQUENCE { version INTEGER?, signature SEQUENCE, issuer SEQUENCE, thisUpdate Time,
 *                                    nextUpdate Time?, revokedCertificates SEQUENCE OF SEQUENCE { serial INTEGER, ... }?,
 *                                    [0] extensions? }
 *
 * As in etcd, the signature and dates are not checked: the file comes from the operator and is trusted.
 */

import { derIn } from '@etcd-ts/platform'
import { DerReader, type RevokedSerials, Tag } from '@etcd-ts/platform/tls'

/** The serial numbers of all CRLs in a file. @throws Error if it has no CRL, or a malformed one */
export function revokedSerials(file: Uint8Array): RevokedSerials {
  const lists = derIn(file, 'revocation list')
  try {
    const revoked = new Map<bigint, Set<string>>()
    for (const { issuerId, serials } of lists.map(parseList))
      for (const serial of serials)
        revoked.set(serial, (revoked.get(serial) ?? new Set<string>()).add(issuerId))
    return revoked
  } catch (error) {
    throw new Error('the revocation list is malformed, or is neither PEM nor DER', { cause: error })
  }
}

function parseList(list: Buffer): { issuerId: string; serials: bigint[] } {
  const fields = new DerReader(list).enter().enter()
  fields.optional(Tag.Integer)
  fields.read(Tag.Sequence)
  const issuerId = fields.read(Tag.Sequence).content.toString('hex')
  fields.time()
  if (fields.isNext(Tag.UtcTime) || fields.isNext(Tag.GeneralizedTime)) fields.read()
  if (!fields.isNext(Tag.Sequence)) return { issuerId, serials: [] }
  // Avoid the strict `integer`: a serial that a tool encoded with an extra or missing zero byte must still be
  // revoked.
  const serials = fields
    .enter()
    .each((entries) => BigInt(`0x${entries.enter().read(Tag.Integer).content.toString('hex')}`))
  return { issuerId, serials }
}
