/** Certificate set-ups: a chain that one side sends, and the CAs that the other side trusts. */
import { type Draft, TRUE, commonNames, der, integer, issue, keyOf, oid, sequence } from './issue.ts'

export interface SetUp {
  readonly name: string
  /** PEM. CA names are unique across set-ups, so one file can hold all of them. */
  readonly trusted: string
  readonly cert: string
  readonly key: string
}

export const REVOKED_SERIAL = 0x6666
export const ALLOWED_HOSTS = ['a.b.example', 'under_score.example', 'two.labels', '10.1.2.3', 'fd00::1']
export const ALLOWED_COMMON_NAME = 'member'

const [KEY_ID, KEY_USAGE, ALT_NAMES, BASIC, CONSTRAINTS] = [
  '2.5.29.14',
  '2.5.29.15',
  '2.5.29.17',
  '2.5.29.19',
  '2.5.29.30',
]
const [POLICIES, MAPPINGS, CA_KEY_ID, POLICY_LIMITS] = ['2.5.29.32', '2.5.29.33', '2.5.29.35', '2.5.29.36']
const [SERVER, CLIENT, ANY_POLICY] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2', '2.5.29.32.0']

const dns = (name: string): Buffer => der(0x82, name)
const ip = (...bytes: number[]): Buffer => der(0x87, Buffer.from(bytes))
const email = (name: string): Buffer => der(0x81, name)
const uri = (name: string): Buffer => der(0x86, name)
const zeros = (count: number): number[] => new Array<number>(count).fill(0)
const LOOPBACK = ip(127, 0, 0, 1)

type Change = (draft: Draft) => void

const set =
  (fields: Partial<Draft>): Change =>
  (draft) =>
    void Object.assign(draft, fields)
const extension =
  (id: string, value?: Buffer, isCritical = false): Change =>
  (draft) => {
    draft.extensions[id] = value && { value, isCritical }
  }
const key =
  (kind: string): Change =>
  (draft) =>
    void (draft.key = keyOf(kind, String(draft.serial)))
const usage = (bits: number): Change => extension(KEY_USAGE, der(0x03, Buffer.of(0, bits)), true)
const purposes = (...ids: string[]): Change => extension('2.5.29.37', sequence(...ids.map(oid)))
const names = (...all: Buffer[]): Change =>
  extension(ALT_NAMES, all.length === 0 ? undefined : sequence(...all))
const pathLength = (length: number): Change => extension(BASIC, sequence(TRUE, integer(length)), true)
const subtrees = (tag: number, all: Buffer[], isCritical = true): Change =>
  extension(CONSTRAINTS, sequence(der(tag, ...all.map((name) => sequence(name)))), isCritical)
const permit = (...all: Buffer[]): Change => subtrees(0xa0, all)
const exclude = (...all: Buffer[]): Change => subtrees(0xa1, all)
const policies = (...ids: string[]): Change =>
  extension(POLICIES, sequence(...ids.map((id) => sequence(oid(id)))))
const requirePolicy = (after: number): Change =>
  extension(POLICY_LIMITS, sequence(integer(after, 0x80)), true)
const mapPolicy = (from: string, to: string): Change =>
  extension(MAPPINGS, sequence(sequence(oid(from), oid(to))))
const all =
  (...changes: Change[]): Change =>
  (draft) =>
    changes.forEach((change) => change(draft))
const same: Change = () => undefined

/** Each is tried on the leaf, on the intermediate CA and on the root CA. */
const traits: Record<string, Change> = {
  expired: set({ days: [-2, -1] }),
  'not yet valid': set({ days: [1, 2] }),
  'valid beyond 2050': set({ days: [-1, 20_000] }),
  'version 1': set({ version: 1 }),
  revoked: set({ serial: REVOKED_SERIAL }),
  'serial number 0': set({ serial: 0 }),
  'signed by another key': set({ signingKey: keyOf('P-256', 'forger') }),
  'SHA-1': set({ hash: 'sha1' }),
  'SHA-224': set({ hash: 'sha224' }),
  'SHA-512': set({ hash: 'sha512' }),
  ...Object.fromEntries(
    ['rsa2048', 'rsa1024', 'rsa768', 'P-384', 'P-521', 'ed25519', 'ed448'].map((kind) => [kind, key(kind)]),
  ),
  'no basic constraints': extension(BASIC),
  'CA:FALSE': extension(BASIC, sequence()),
  'path length 0': pathLength(0),
  'path length 1': pathLength(1),
  'no key usage': extension(KEY_USAGE),
  'key usage digitalSignature': usage(0x80),
  'key usage keyEncipherment, dataEncipherment': usage(0x30),
  'key usage keyCertSign': usage(0x04),
  serverAuth: purposes(SERVER),
  clientAuth: purposes(CLIENT),
  'serverAuth, clientAuth': purposes(SERVER, CLIENT),
  anyExtendedKeyUsage: purposes('2.5.29.37.0'),
  'an unknown purpose': purposes('1.2.3.4'),
  'Netscape type e-mail': extension('2.16.840.1.113730.1.1', der(0x03, Buffer.of(5, 0x20))),
  'an unknown extension': extension('1.2.3.4', der(0x05)),
  'an unknown critical extension': extension('1.2.3.4', der(0x05), true),
  'an unrelated key ID': extension(KEY_ID, der(0x04, 'own')),
  'permits the address': permit(ip(127, 0, 0, 0, 255, 0, 0, 0)),
  'permits other addresses': permit(ip(10, 0, 0, 0, 255, 0, 0, 0)),
  'permits IPv6 only': permit(ip(...zeros(32))),
  'excludes the address': exclude(ip(127, 0, 0, 1, 255, 255, 255, 255)),
  'permits the host': permit(dns('LOCALHOST')),
  'permits other hosts': permit(dns('host')),
  'excludes all hosts': exclude(dns('')),
  'a critical constraint on subjects': permit(der(0xa4, commonNames(['other']))),
  'a constraint on subjects': subtrees(0xa0, [der(0xa4, commonNames(['other']))], false),
  'requires a policy': requirePolicy(0),
}

/** etcd does not start with these in its CA file, so they are not tried on the root CA. */
const defects: Record<string, Change> = {
  'a negative serial number': set({ serial: -5 }),
  secp256k1: key('secp256k1'),
  'an extension twice': all(extension('1.2.3.4', der(0x05)), extension('1.2.3.4 again', der(0x05))),
  'a critical key ID': extension(KEY_ID, der(0x04, 'own'), true),
  'a host name that is not ASCII': names(LOOPBACK, dns('é.example')),
  'an address of five bytes': names(LOOPBACK, ip(1, 2, 3, 4, 5)),
  'an underscore in a PrintableString': (draft) =>
    void (draft.subject = commonNames([`a_${draft.serial}`], 0x13)),
}

/** Chooses the presented and the trusted certificates from the drafts of a valid chain, leaf first. */
type Arrangement = (drafts: Draft[]) => { sent: string[]; trusted: string[] }

const issued = (drafts: Draft[]): string[] =>
  drafts.map((draft, place) => issue(draft, drafts[place + 1] ?? draft))
/** Selects certificates by their position in the chain. */
const pick =
  (sent: number[], trusted: number[]): Arrangement =>
  (drafts) => {
    const chain = issued(drafts)
    return { sent: sent.map((place) => chain[place]!), trusted: trusted.map((place) => chain[place]!) }
  }
const usual: Arrangement = (drafts) => ({
  sent: issued(drafts).slice(0, -1),
  trusted: issued(drafts).slice(-1),
})
const changed = (draft: Draft | undefined, change: Change): Draft => {
  const copy = { ...draft!, extensions: { ...draft!.extensions } }
  change(copy)
  return copy
}

/** One change for each certificate of the chain, the leaf first. */
type Recipe = readonly [name: string, changes: readonly Change[], arrangement?: Arrangement]

const three = [same, same, same]
const four = [...three, same]
const expired = traits['expired']!

const outOfOrder: Recipe = ['intermediate CAs out of order', four, pick([0, 2, 1], [3])]

/** A CA file may contain these CAs, but a handshake may not. */
const unsendableCas: Recipe[] = [
  ['a root CA with more than 8192 bits', [same, key('rsa8400')]],
  ['a trusted intermediate CA with SHA-1', [same, traits['SHA-1']!, same], pick([0], [1])],
]

const chains: Recipe[] = [
  ['a leaf of a root CA', [same, same]],
  ['two intermediate CAs', four],
  outOfOrder,
  ['the root CA is sent before the intermediate CA', three, pick([0, 2, 1], [2])],
  ['the intermediate CA is missing', three, pick([0], [2])],
  ['the intermediate CA alone is trusted', three, pick([0], [1])],
  ['the intermediate CA alone is trusted, and sent', three, pick([0, 1, 2], [1])],
  ['the intermediate CA is trusted, its root CA expired', [same, same, expired], pick([0, 1], [1, 2])],
  ['the trusted intermediate CA expired', [same, expired, same], pick([0], [1])],
  [
    'the trusted intermediate CA is revoked, and not sent',
    [same, traits['revoked']!, same],
    pick([0], [1, 2]),
  ],
  ['the root CA is revoked, and sent', [same, traits['revoked']!], pick([0, 1], [1])],
  ['the leaf alone is trusted', three, pick([0], [0])],
  ['the trusted leaf expired', [expired, same], pick([0], [0])],
  ['nothing is trusted', three, pick([0, 1, 2], [])],
  ['a trusted self-signed leaf', [same], pick([0], [0])],
  ['a self-signed leaf', [same], pick([0], [])],
  [
    'a trusted leaf signs another',
    [same, all(extension(BASIC), extension(KEY_USAGE)), same],
    pick([0, 1], [1]),
  ],
  ['path length 1 above two intermediate CAs', [same, same, same, pathLength(1)]],
  ['path length 0 in the upper intermediate CA', [same, same, pathLength(0), same]],
  ['another CA key ID', [extension(CA_KEY_ID, sequence(der(0x80, 'a'))), extension(KEY_ID, der(0x04, 'b'))]],
  ['MD5', [set({ hash: 'md5' }), key('rsa2048')]],
  ['RSA with SHA-1', [set({ hash: 'sha1' }), key('rsa2048')]],
  ['RSA-PSS', [set({ salt: 32 }), key('rsa2048')]],
  ['RSA-PSS with a long salt', [set({ salt: 64 }), key('rsa2048')]],
  ['an RSA leaf with keyEncipherment, dataEncipherment', [all(key('rsa2048'), usage(0x30)), same]],
  ['an empty subject', [set({ subject: sequence() }), same]],
  [
    'the subject of its CA',
    [same, same],
    ([leaf, ca]) => usual([changed(leaf, set({ subject: ca!.subject })), ca!]),
  ],
  [
    'the subject of its CA, and another signer',
    [traits['signed by another key']!, same],
    ([leaf, ca]) => usual([changed(leaf, set({ subject: ca!.subject })), ca!]),
  ],
  [
    "the issuer's name in another string type",
    [same, same],
    ([leaf, ca]) => {
      const issuerName = Buffer.from(ca!.subject.toString('hex').replace('5504030c', '55040313'), 'hex')
      return usual([changed(leaf, set({ issuerName })), ca!])
    },
  ],
  [
    'a forged root CA of the trusted name is sent',
    [same, same],
    ([leaf, ca]) => ({ sent: issued([leaf!, changed(ca, key('P-384'))]), trusted: issued([ca!]) }),
  ],
  [
    'a forged leaf quotes a real one in PEM',
    [same, same],
    (drafts) => {
      const [real, ...trusted] = issued(drafts)
      const quote = all(extension('1.2.3.4', der(0x0c, `\n${real}`)), traits['signed by another key']!)
      return { sent: [issue(changed(drafts[0], quote), drafts[1]!)], trusted }
    },
  ],
  [
    'an expired root CA and its renewal are trusted',
    [same, same],
    (drafts) => ({
      sent: usual(drafts).sent,
      trusted: [changed(drafts[1], expired), drafts[1]!].map((ca) => issue(ca, ca)),
    }),
  ],
  [
    'two trusted CAs have one name',
    [same, same],
    (drafts) => ({
      sent: usual(drafts).sent,
      trusted: [changed(drafts[1], key('P-384')), drafts[1]!].map((ca) => issue(ca, ca)),
    }),
  ],
  [
    'an expired intermediate CA is sent before its renewal',
    three,
    (drafts) => {
      const [leaf, ca, root] = issued(drafts)
      return { sent: [leaf!, issue(changed(drafts[1], expired), drafts[2]!), ca!], trusted: [root!] }
    },
  ],
  [
    'two trusted CAs sign each other',
    three,
    ([leaf, a, b]) => ({ sent: [issue(leaf!, a!)], trusted: [issue(a!, b!), issue(b!, a!)] }),
  ],
  [
    'two untrusted CAs sign each other',
    three,
    ([leaf, a, b]) => ({ sent: [issue(leaf!, a!), issue(a!, b!), issue(b!, a!)], trusted: [] }),
  ],
  ...(
    [
      ['a subdomain', dns('a.b.example'), dns('b.example')],
      ['a domain and a leading dot', dns('b.example'), dns('.b.example')],
      ['a longer label', dns('ab.example'), dns('b.example')],
      ['a wildcard', dns('*.b.example'), dns('a.b.example')],
      ['a trailing dot', dns('a.example.'), dns('example')],
      ['a mailbox', email('a@B.example'), email('a@b.example')],
      ['another mailbox', email('A@b.example'), email('a@b.example')],
      ['a mail domain', email('a@c.b.example'), email('b.example')],
      ['a URI', uri('spiffe://user@a.b.example:1/c'), uri('b.example')],
      ['a URI without a host', uri('urn:a'), uri('b.example')],
      ['a URI with an address', uri('https://10.0.0.1/'), uri('b.example')],
    ] as const
  ).flatMap(([what, name, constraint]): Recipe[] => [
    [`permitted names and ${what}`, [names(LOOPBACK, name), permit(constraint)]],
    [`excluded names and ${what}`, [names(LOOPBACK, name), exclude(constraint)]],
  ]),
  ...unsendableCas,
  ['a root CA with more than 8192 bits is sent', [same, key('rsa8400')], pick([0, 1], [1])],
  ['the name of an intermediate CA is excluded', [same, names(dns('a.example')), exclude(dns('example'))]],
  ['a required policy', [policies('1.2.3'), all(policies('1.2.3'), requirePolicy(0)), same]],
  [
    'another policy than the required one',
    [policies('1.2.4'), all(policies('1.2.3'), requirePolicy(0)), same],
  ],
  [
    'a mapped policy',
    [policies('1.2.4'), all(policies('1.2.3'), requirePolicy(0), mapPolicy('1.2.3', '1.2.4')), same],
  ],
]

const leafName = (...all: Parameters<typeof commonNames>): Change => set({ subject: commonNames(...all) })

/** These cases vary the leaf's name. */
const leaves: Record<string, Change> = {
  ...Object.fromEntries(
    [
      'localhost',
      'LocalHost',
      'localhost.',
      '*',
      'local*',
      '127.0.0.1',
      'a.b.example',
      'A.B.Example',
      'a.b.example.',
      '*.b.example',
      '*.example',
      '*.*.example',
      'a.*.example',
      'a*.b.example',
      '*.a.b.example',
      '*.labels',
      'under_score.example',
      '10.1.2.3',
      'x, DNS:a.b.example',
      'a.b.example\0.x',
    ].map((name) => [`DNS:${JSON.stringify(name)}`, names(dns(name))]),
  ),
  'IP:127.0.0.1': names(LOOPBACK),
  'IP:::ffff:127.0.0.1': names(ip(...zeros(10), 255, 255, 127, 0, 0, 1)),
  'IP:10.1.2.3': names(ip(10, 1, 2, 3)),
  'IP:fd00::1': names(ip(0xfd, ...zeros(14), 1)),
  'URI:localhost': names(uri('https://localhost/')),
  ...Object.fromEntries(
    ['localhost', '127.0.0.1', 'a.b.example'].flatMap((name) => [
      [`CN=${name} alone`, all(leafName([name]), names())],
      [`CN=${name} and an address`, all(leafName([name]), names(ip(10, 9, 9, 9)))],
    ]),
  ),
  ...Object.fromEntries(
    [
      ['member'],
      ['Member'],
      ['member '],
      ['\ufeffmember'],
      ['member\0'],
      ['member', 'other'],
      ['other', 'member'],
    ].map((list) => [`CN=${JSON.stringify(list)}`, leafName(list)]),
  ),
  'CN=member as BMPString': leafName([Buffer.from('member', 'utf16le').swap16()], 0x1e),
}

const policyTraits = [
  same,
  policies('1.2.3'),
  policies('1.2.4'),
  policies(ANY_POLICY),
  policies('1.2.3', ANY_POLICY),
]
const policyRules = [
  same,
  ...[0, 1, 2].map(requirePolicy),
  mapPolicy('1.2.3', '1.2.4'),
  extension(POLICY_LIMITS, sequence(integer(0, 0x80), integer(0, 0x81))),
  all(requirePolicy(0), extension('2.5.29.54', integer(0))),
]

/** Combinations of traits in chains of any length, and of policies. */
function randomRecipe(below: (bound: number) => number, index: number): Recipe {
  const length = 2 + below(3)
  if (index % 2 === 0) {
    const picks = Array.from(
      { length: 4 },
      () => [below(policyTraits.length), below(policyRules.length)] as const,
    )
    return [`policies ${picks.join(' ')}`, picks.map(([a, b]) => all(policyTraits[a]!, policyRules[b]!))]
  }
  const known = Object.keys(traits).filter((name) => name !== 'revoked')
  const picks = Array.from({ length }, () => (below(3) === 0 ? 'usual' : known[below(known.length)]!))
  const anchor = 1 + below(length - 1)
  const sent = Array.from({ length: anchor + below(2) }, (_, place) => place)
  return [
    `${picks.join(' < ')}; ${sent.length} sent, ${anchor} trusted`,
    picks.map((name) => traits[name] ?? same),
    pick(sent, [anchor]),
  ]
}

let built = 0

function build([name, changes, arrange = usual]: Recipe): SetUp {
  const id = ++built
  const drafts = changes.map((change, place) => {
    const draft: Draft = {
      subject: commonNames([`${place === 0 ? 'leaf' : `ca ${place} of`} ${id}`]),
      key: keyOf('P-256', String(place)),
      version: 3,
      serial: place + 1,
      days: [-1, 1],
      extensions: {},
      hash: 'sha256',
    }
    const ordinary =
      place === 0
        ? names(LOOPBACK, dns('localhost'))
        : all(extension(BASIC, sequence(TRUE), true), usage(0x06))
    return changed(draft, all(ordinary, change))
  })
  const { sent, trusted } = arrange(drafts)
  const key = drafts[0]!.key.export({ type: 'pkcs8', format: 'pem' })
  return { name, trusted: trusted.join(''), cert: sent.join(''), key }
}

export function validSetUp(): SetUp {
  return build(['valid', [same, same]])
}

/** The certificate and its CA both expire after `days`. */
export function setUpValidFor(days: number): SetUp {
  const validity = set({ days: [-1, days] })
  return build([`valid for ${days} days`, [validity, validity]])
}

/** Without a common name, as the gRPC proxy requires. Each has a new CA and a new key. */
export function namelessSetUp(): SetUp {
  const subject = sequence(der(0x31, sequence(oid('2.5.4.10'), der(0x0c, 'nameless'))))
  return build(['nameless', [set({ subject, key: keyOf('P-256', `nameless ${built}`) }), same]])
}

export function outOfOrderSetUp(): SetUp {
  return build(outOfOrder)
}

export function unsendableCaSetUps(): SetUp[] {
  return unsendableCas.map(build)
}

/** @param randomCount the number of random combinations to add to the fixed set-ups */
export function chainSetUps(randomCount: number, below: (bound: number) => number): SetUp[] {
  const at = (places: readonly string[], changes: Record<string, Change>): Recipe[] =>
    Object.entries(changes).flatMap(([name, change]) =>
      places.map((where, place): Recipe => [`${where}: ${name}`, three.with(place, change)]),
    )
  return [
    ...chains,
    ...at(['leaf', 'intermediate CA', 'root CA'], traits),
    ...at(['leaf', 'intermediate CA'], defects),
    ...Array.from({ length: randomCount }, (_, index) => randomRecipe(below, index)),
  ].map(build)
}

export function nameSetUps(): SetUp[] {
  return Object.entries(leaves).map(([name, change]) => build([name, [change, same]]))
}
