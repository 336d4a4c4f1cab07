import assert from 'node:assert/strict'
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { connect } from 'node:tls'
import { SimClock, systemClock } from '@etcd-ts/platform'
import { type LogFields, type Logger, silentLogger } from '../../common/log/index.ts'
import { systemPeerHttp } from '../peer/system-peer-http.ts'
import { watchCertificates } from './certificate-expiry.ts'
import { Authority } from './testing/authority.ts'
import { ask, configWith, serve, sourceOf } from './testing/secure-member.ts'
import { peerTlsOf } from './tls.ts'

const DAY_MS = 24 * 3600 * 1000

/** A logger that records its warnings. */
function warningsOf(): { readonly logger: Logger; readonly warnings: { text: string; fields: LogFields }[] } {
  const warnings: { text: string; fields: LogFields }[] = []
  const warn = (text: string, fields: LogFields = {}): void => void warnings.push({ text, fields })
  return { logger: { ...silentLogger, warn }, warnings }
}

/** The common name of the certificate presented to a new connection. */
function servedName(url: string): Promise<unknown> {
  const { hostname: host, port } = new URL(url)
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(port), rejectUnauthorized: false }, () => {
      resolve(socket.getPeerCertificate().subject.CN)
      socket.destroy()
    })
    socket.on('error', reject)
  })
}

void test(`a new connection gets the certificate that the files hold by then`, async (context) => {
  const authority = new Authority(context, 'ca')
  const files = authority.issue('old', ['127.0.0.1'])
  const { logger, warnings } = warningsOf()
  const { url } = await serve(context, configWith(files), undefined, sourceOf(logger))
  assert.equal(await servedName(url), 'old')

  const next = authority.issue('new', ['127.0.0.1'])
  copyFileSync(next.certFile, files.certFile)
  assert.equal(await servedName(url), 'old')
  assert.equal(await servedName(url), 'old')
  const error = `--peer-key-file ${files.keyFile} is not the key of a certificate in --peer-cert-file ${files.certFile}`
  assert.deepEqual(warnings, [
    { text: 'cannot use the new TLS files; the old ones stay in use', fields: { error } },
  ])

  copyFileSync(next.keyFile, files.keyFile)
  assert.equal(await servedName(url), 'new')
})

void test('authorities come and go with their file, and so do revoked certificates', async (context) => {
  const [old, young] = [new Authority(context, 'old'), new Authority(context, 'young')]
  const oldCertificate = readFileSync(old.caFile)
  const served = { ...old.issue('server', ['127.0.0.1']), trustedCaFile: old.caFile, crlFile: old.revoke([]) }
  const { url } = await serve(context, configWith(served))
  const trustedCaFile = new Authority(context, 'unused').caFile
  writeFileSync(trustedCaFile, oldCertificate)
  const [one, other] = [old.issue('one', []), young.issue('other', [])]
  const asks = async (): Promise<string[]> =>
    Promise.all([one, other].map((files) => ask(url, configWith({ ...files, trustedCaFile }))))

  assert.deepEqual(await asks(), ['200 served', '401 bad certificate'])
  appendFileSync(old.caFile, readFileSync(young.caFile))
  assert.deepEqual(await asks(), ['200 served', '200 served'])
  old.revoke([one.serial])
  assert.deepEqual(await asks(), ['401 bad certificate', '200 served'])
  old.revoke([])
  copyFileSync(young.caFile, old.caFile)
  assert.deepEqual(await asks(), ['401 bad certificate', '200 served'])
})

void test('a member connects to others with the certificate that its files hold by then', async (context) => {
  const authority = new Authority(context, 'ca')
  const trustedCaFile = authority.caFile
  const { url } = await serve(
    context,
    configWith({ ...authority.issue('a', ['127.0.0.1']), trustedCaFile, allowedCommonNames: ['new'] }),
  )
  const files = authority.issue('old', [])
  const http = systemPeerHttp(peerTlsOf(configWith({ ...files, trustedCaFile }), sourceOf()))
  const statusNow = async (): Promise<number> =>
    (await http.request({ url: `${url}/`, timeoutMs: 60_000 })).status
  assert.equal(await statusNow(), 401)
  const next = authority.issue('new', [])
  copyFileSync(next.certFile, files.certFile)
  copyFileSync(next.keyFile, files.keyFile)
  assert.equal(await statusNow(), 200)
})

void test('the log tells at once of new files with a certificate that is out of date', async (context) => {
  const authority = new Authority(context, 'ca')
  const files = authority.issue('a', [])
  const source = sourceOf()
  peerTlsOf(configWith(files), source)
  const { logger, warnings } = warningsOf()
  const clock = new SimClock(systemClock.wallMs())
  const stop = new AbortController()
  const watching = watchCertificates(source, clock, logger, stop.signal)
  await clock.advance(60_000)
  assert.deepEqual(warnings, [])
  const next = authority.issue('a', [], 60 * DAY_MS, systemClock.wallMs() + 5 * DAY_MS)
  copyFileSync(next.certFile, files.certFile)
  copyFileSync(next.keyFile, files.keyFile)
  await clock.advance(60_000)
  assert.deepEqual(
    warnings.map(({ text }) => text),
    ['a TLS certificate is not valid yet'],
  )
  await clock.advance(DAY_MS)
  assert.equal(warnings.length, 2)
  stop.abort()
  await watching
})

for (const { name, days, warning } of [
  { name: 'lasts long', days: 31.5, warning: undefined },
  { name: 'expires soon', days: 29.5, warning: ['a TLS certificate expires soon', 29] },
  { name: 'has expired', days: -1.5, warning: ['a TLS certificate has expired', -2] },
] as const) {
  void test(`the log tells of a certificate that ${name}`, async (context) => {
    const files = new Authority(context, 'ca').issue('a', [], days * DAY_MS)
    const source = sourceOf()
    peerTlsOf(configWith(files), source)
    const { logger, warnings } = warningsOf()
    await watchCertificates(source, systemClock, logger, AbortSignal.abort())
    const expected = warning && {
      text: warning[0],
      fields: { flag: 'peer-cert-file', file: files.certFile, 'days-left': warning[1] },
    }
    assert.deepEqual(warnings, expected === undefined ? [] : [expected])
  })
}
