import assert from 'node:assert/strict'
import { X509Certificate, createPrivateKey, generateKeyPairSync } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { certificatesIn, chainOf, derIn, privateKeyIn } from './tls-files.ts'

const read = (name: string): string => readFileSync(new URL(`../testdata/${name}`, import.meta.url), 'utf8')
const pem = read('localhost.crt')
const certificate = new X509Certificate(pem)
const keyPem = read('localhost.key')
const key = createPrivateKey(keyPem)

const savings: Readonly<Record<string, (text: string) => Buffer>> = {
  'as it is': (text) => Buffer.from(text),
  'with a byte-order mark': (text) => Buffer.from(`\ufeff${text}`),
  'with line ends of Windows': (text) => Buffer.from(text.replaceAll('\n', '\r\n')),
  'with line ends of old Macs': (text) => Buffer.from(text.replaceAll('\n', '\r')),
  'without line ends': (text) => Buffer.from(text.replaceAll('\n', '')),
  'in UTF-16': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  indented: (text) => Buffer.from(text.replaceAll(/^/gm, '    ')),
  'with text around it, in a code page': (text) => Buffer.from(`subject = é\n${text}\nend\n`, 'latin1'),
}
for (const [how, save] of Object.entries(savings)) {
  void test(`a certificate and a key ${how}`, () => {
    assert.deepEqual(certificatesIn(save(pem)).map(String), [certificate.toString()])
    assert.ok(privateKeyIn(save(keyPem)).equals(key))
  })
}

const retired = read('other.crt')
for (const [how, text] of Object.entries({
  'commented out': retired.replaceAll(/^(?=.)/gm, '# '),
  'commented out in its first line': `#${retired}`,
  'commented out in one line, with another': `# ${retired.replaceAll('\n', '').repeat(2)}\n`,
  'without its last line': retired.replace(/-----END.*\n/, ''),
  truncated: `${retired.slice(0, 300)}\n`,
  'only named in a comment': '# paste from -----BEGIN CERTIFICATE----- on\n',
}))
  void test(`a bundle skips a certificate that is ${how}`, () => {
    for (const file of [text + pem, pem + text])
      assert.deepEqual(certificatesIn(Buffer.from(file)).map(String), [certificate.toString()])
  })

void test('a truncated revocation list is never skipped', () => {
  const list = pem.replaceAll('CERTIFICATE', 'X509 CRL')
  const cut = list.slice(0, 300)
  for (const file of [`${cut}\n${list}`, cut + list, list + cut])
    assert.throws(() => derIn(Buffer.from(file), 'revocation list'), /revocation list is truncated/)
  assert.equal(certificatesIn(Buffer.from(`${cut}\n${pem}`)).length, 1)
})

void test('a bundle has every certificate of the files that it was joined from', () => {
  for (const part of [pem.trim(), `\ufeff${pem}`, `${pem.trim()} `])
    assert.equal(certificatesIn(Buffer.from(part.repeat(3))).length, 3)
})

void test('a bundle with one certificate in UTF-8 and one in UTF-16 is rejected', () => {
  const parts = [Buffer.from(pem), Buffer.from(`\ufeff${pem}`, 'utf16le')]
  for (const file of [parts, parts.toReversed()])
    assert.throws(() => certificatesIn(Buffer.concat(file)), /NUL.*save the file as UTF-8/)
})

void test('certificates and keys in DER', () => {
  assert.deepEqual(certificatesIn(certificate.raw).map(String), [certificate.toString()])
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey
  for (const [each, type] of [
    [key, 'pkcs8'],
    [key, 'sec1'],
    [rsa, 'pkcs1'],
  ] as const) {
    assert.ok(privateKeyIn(each.export({ format: 'der', type })).equals(each))
    assert.ok(privateKeyIn(Buffer.from(each.export({ format: 'pem', type }))).equals(each))
  }
})

const encrypted = key.export({ format: 'pem', type: 'pkcs8', cipher: 'aes-256-cbc', passphrase: 'x' })
const other = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey

for (const { file, certificate: forCertificate, key: forKey } of [
  { file: '', certificate: 'the file is empty', key: 'the file is empty' },
  { file: 'hello', certificate: 'found no certificate', key: 'found no private key' },
  { file: keyPem, certificate: 'found a private key, expected a certificate' },
  { file: pem, key: 'found a certificate, expected a private key' },
  {
    file: pem.replaceAll('CERTIFICATE', 'CERTIFICATE REQUEST'),
    certificate: 'found a certificate request, expected a certificate',
  },
  {
    file: pem.replace(/MII.{20}/, 'MII'),
    certificate: 'the certificate is malformed, or is neither PEM nor DER',
  },
  { file: encrypted, key: 'the key has a passphrase: remove it with `openssl pkey`' },
  {
    file: '-----BEGIN PRIVATE KEY-----\nMIIB\n-----END PRIVATE KEY-----',
    key: 'the private key is malformed, or is neither PEM nor DER',
  },
]) {
  void test(`a file that begins ${JSON.stringify(file.slice(0, 40))} is refused`, () => {
    if (forCertificate !== undefined)
      assert.throws(() => certificatesIn(Buffer.from(file)), {
        name: 'TlsFileError',
        message: forCertificate,
      })
    if (forKey !== undefined)
      assert.throws(() => privateKeyIn(Buffer.from(file)), { name: 'TlsFileError', message: forKey })
  })
}

void test('what is looked for is found among other blocks', () => {
  const both = Buffer.from(`${keyPem}${pem}${pem}`)
  assert.equal(certificatesIn(both).length, 2)
  assert.ok(privateKeyIn(both).equals(key))
  assert.throws(() => derIn(both, 'revocation list'), {
    message: 'found a private key, expected a revocation list',
  })
})

void test('the certificate of the key comes first in a chain', () => {
  const foreign = new X509Certificate(readFileSync(new URL('../testdata/other.crt', import.meta.url)))
  assert.deepEqual(chainOf(key, [foreign, certificate]), [certificate, foreign])
  assert.equal(chainOf(other, [foreign, certificate]), undefined)
})
