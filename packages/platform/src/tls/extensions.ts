/** The certificate extensions that affect verification (RFC 5280 section 4.2). */
import { type DerReader, Tag, expectDer } from './der.ts'
import { type GeneralNames, generalNames, isUri } from './general-names.ts'
import { type NameConstraints, readNameConstraints } from './name-constraints.ts'

export interface Extensions {
  /** Undefined if there is no basic constraints extension. */
  isCa?: boolean
  /** Maximum number of intermediate CAs below this certificate. */
  pathLengthMax: number
  /** False if a key usage extension is present and lacks keyCertSign. Go ignores all other key usages. */
  maySignCertificates: boolean
  /** Extended key usages as OIDs; empty allows any. */
  purposes: readonly string[]
  altNames: GeneralNames
  nameConstraints?: NameConstraints
  policies: readonly string[]
  policyMappings: readonly (readonly [from: string, to: string])[]
  /**
   * requireExplicitPolicy, inhibitPolicyMapping and inhibitAnyPolicy: the number of further certificates before each
   * applies.
   */
  policyLimits: { required: number; mapping: number; wildcard: number }
  /** The OID of an unrecognized critical extension. */
  unhandled?: string
}

/** @param list the extensions, possibly none @throws Error if one is malformed */
export function readExtensions(list: DerReader): Extensions {
  const found: Extensions = {
    pathLengthMax: Infinity,
    maySignCertificates: true,
    purposes: [],
    altNames: generalNames([]),
    policies: [],
    policyMappings: [],
    policyLimits: { required: Infinity, mapping: Infinity, wildcard: Infinity },
  }
  const seen = new Set<string>()
  for (const extension of list.each(() => list.enter())) {
    const id = extension.objectId()
    if (seen.has(id)) throw new Error(`the extension ${id} occurs twice`)
    seen.add(id)
    const isCritical = extension.flag()
    const isHandled = readExtension(id, extension.enter(Tag.OctetString), found)
    if (isCritical && NEVER_CRITICAL.includes(id)) throw new Error(`the extension ${id} must not be critical`)
    if (isCritical && !isHandled) found.unhandled = id
  }
  return found
}

const SUBJECT_KEY_ID = '2.5.29.14'
const KEY_USAGE = '2.5.29.15'
const SUBJECT_ALT_NAME = '2.5.29.17'
const BASIC_CONSTRAINTS = '2.5.29.19'
const NAME_CONSTRAINTS = '2.5.29.30'
const CRL_DISTRIBUTION_POINTS = '2.5.29.31'
const CERTIFICATE_POLICIES = '2.5.29.32'
const POLICY_MAPPINGS = '2.5.29.33'
const AUTHORITY_KEY_ID = '2.5.29.35'
const POLICY_CONSTRAINTS = '2.5.29.36'
const EXTENDED_KEY_USAGE = '2.5.29.37'
const INHIBIT_ANY_POLICY = '2.5.29.54'
const AUTHORITY_INFO_ACCESS = '1.3.6.1.5.5.7.1.1'
const NEVER_CRITICAL = [SUBJECT_KEY_ID, AUTHORITY_KEY_ID, AUTHORITY_INFO_ACCESS]
const KEY_CERT_SIGN = 0x04

/** @returns whether the extension was fully understood */
function readExtension(id: string, value: DerReader, found: Extensions): boolean {
  switch (id) {
    case KEY_USAGE: {
      const { content } = value.read(Tag.BitString)
      const [unusedBits = 8, first = 0, second = 0] = content
      expectDer(unusedBits < 8 && content.at(-1)! % 2 ** unusedBits === 0)
      found.maySignCertificates = (first === 0 && second < 0x80) || (first & KEY_CERT_SIGN) !== 0
      return true
    }
    case BASIC_CONSTRAINTS: {
      const fields = value.enter()
      found.isCa = fields.flag()
      found.pathLengthMax = fields.limit()
      return true
    }
    case EXTENDED_KEY_USAGE:
      found.purposes = value.enter().each((list) => list.objectId())
      return true
    case SUBJECT_ALT_NAME: {
      const { ips, uris, knownCount } = (found.altNames = generalNames(
        value.enter().each((list) => list.read()),
      ))
      if (!ips.every(({ length }) => length === 4 || length === 16) || !uris.every(isUri))
        throw new Error('invalid subject alternative name')
      return knownCount > 0
    }
    case NAME_CONSTRAINTS:
      found.nameConstraints = readNameConstraints(value)
      return !found.nameConstraints.hasUnknown
    case CERTIFICATE_POLICIES:
      found.policies = value.enter().each((list) => list.enter().objectId())
      expectDer(new Set(found.policies).size === found.policies.length)
      return true
    case POLICY_MAPPINGS:
      found.policyMappings = value.enter().each((list) => {
        const pair = list.enter()
        return [pair.objectId(), pair.objectId()] as const
      })
      return true
    case POLICY_CONSTRAINTS: {
      const fields = value.enter()
      found.policyLimits.required = fields.limit(0x80)
      found.policyLimits.mapping = fields.limit(0x81)
      return true
    }
    case INHIBIT_ANY_POLICY:
      expectDer(value.isNext(Tag.Integer))
      found.policyLimits.wildcard = value.limit()
      return true
    // The remaining extensions only help to locate issuers and CRLs, so they are checked for syntax and otherwise
    // ignored.
    case SUBJECT_KEY_ID:
      value.read(Tag.OctetString)
      return true
    case AUTHORITY_KEY_ID:
      value.enter().optional(0x80)
      return true
    case AUTHORITY_INFO_ACCESS:
      for (const access of value.enter().each((list) => list.enter())) {
        access.objectId()
        access.optional(0x86)
      }
      return true
    case CRL_DISTRIBUTION_POINTS:
      for (const point of value.enter().each((list) => list.enter()))
        if (point.isNext(0xa0))
          point
            .enter(0xa0)
            .enter(0xa0)
            .each((names) => names.read())
      return true
    default:
      return false
  }
}
