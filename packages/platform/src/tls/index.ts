export { certificatesIn } from '../tls-files.ts'
export { type Certificate, CertificateError, verifyUsable } from './certificate.ts'
export { type Chain, findChain } from './chain.ts'
export { DerReader, Tag } from './der.ts'
export { type ClientTlsOptions, TlsDialer, type TlsTarget, dialerOf } from './dialer.ts'
export { canonicalIp, hostMismatch } from './general-names.ts'
export {
  type AllowedNames,
  type Revocable,
  type RevokedSerials,
  hasAllowedName,
  isRevoked,
  revocablesOf,
  revokedText,
  verifyAllowedName,
  verifyHandshake,
} from './handshake.ts'
export { protocolOptions } from './protocol.ts'
export { TrustedCas } from './trusted-cas.ts'
