import assert from 'node:assert/strict'
import type { IncomingHttpHeaders } from 'node:http'
import { test } from 'node:test'
import type { HttpRequest, HttpResponse } from '../../api/http/messages.ts'
import { BrowserGuard, type BrowserRules } from './browser-guard.ts'

const MEMBERS = [
  { clientUrls: ['http://m1.example:2379'], peerUrls: ['http://10.0.0.1:2380'] },
  { clientUrls: ['http://0.0.0.0:2379', 'unix://socket:0'], peerUrls: ['http://m2.example:2380'] },
  { clientUrls: ['https://m3.example:443'], peerUrls: [] },
]

function guardWith(rules: Partial<BrowserRules> = {}): BrowserGuard {
  return new BrowserGuard({ cors: [], hostWhitelist: [], ...rules }, () => MEMBERS)
}

function fromBrowser(headers: IncomingHttpHeaders, hasTls = false): HttpRequest {
  const socket = hasTls ? { encrypted: true } : {}
  return {
    method: 'GET',
    socket,
    rawHeaders: [],
    headers: { host: '10.0.0.9:2379', 'accept-language': 'en', ...headers },
  } as never
}

function headersFor(guard: BrowserGuard, request: HttpRequest): Map<string, string> {
  const headers = new Map<string, string>()
  const response = { setHeader: headers.set.bind(headers) } as unknown as HttpResponse
  assert.equal(guard.rejects(request, response), false)
  guard.addCorsHeaders(request, response)
  return headers
}

const APP = { cors: ['http://app.example:80'] }
const REBOUND = { host: 'site.example:2379' }

interface Row {
  readonly name: string
  readonly headers: IncomingHttpHeaders
  readonly rules?: Partial<BrowserRules>
  readonly hasTls?: boolean
  readonly status?: number
}

// prettier-ignore
const rows: readonly Row[] = [
  { name: "a member's console", headers: { origin: 'http://m1.example:2379' } },
  { name: "a member's console beside --cors", headers: { origin: 'http://m1.example:2379' }, rules: APP },
  { name: "a member's console at the default port", headers: { origin: 'https://m3.example' } },
  { name: 'a console under the peer name of a member that advertises 0.0.0.0', headers: { origin: 'http://m2.example:2379' } },
  { name: "another port of a member's host", headers: { origin: 'http://m1.example:8080' }, status: 403 },
  { name: 'a page on IPv6 loopback', headers: { origin: 'http://[::1]:5173' } },
  { name: 'a page on loopback beside --cors', headers: { origin: 'http://localhost:5173' }, rules: APP, status: 403 },
  { name: 'a site that resembles loopback', headers: { origin: 'http://127.0.0.1.site.example' }, status: 403 },
  { name: 'a page without TLS at the same host', headers: { host: 'a.example', origin: 'http://a.example' }, hasTls: true, status: 403 },
  { name: 'a frame in a foreign page', headers: { 'sec-fetch-site': 'same-site', 'sec-fetch-dest': 'iframe' }, status: 403 },
  { name: 'a link in a foreign page', headers: { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' } },
  { name: 'an advertised name in another spelling', headers: { host: 'M1.example.:80' } },
  { name: 'an IPv6 address', headers: { host: '[fd00::1]:2379' } },
  { name: 'a single label', headers: { host: 'etcd:2379' } },
  { name: 'a name in Kubernetes', headers: { host: 'etcd.default.svc.cluster.local:2379' } },
  { name: 'a public name', headers: REBOUND, status: 421 },
  { name: 'a public name with an empty Accept-Language', headers: { ...REBOUND, 'accept-language': '' }, status: 421 },
  { name: 'a public name in headless Chromium', headers: { ...REBOUND, 'accept-language': undefined, 'user-agent': 'Mozilla/5.0 AppleWebKit/537.36' }, status: 421 },
  { name: 'a public name with --cors=*', headers: REBOUND, rules: { cors: ['*'] }, status: 421 },
  { name: 'a public name with TLS', headers: REBOUND, hasTls: true },
  { name: 'a public name in --cors', headers: { host: 'app.example' }, rules: APP },
  { name: 'a public name in --host-whitelist', headers: REBOUND, rules: { hostWhitelist: ['site.example'] } },
  { name: 'a public name that a listed page calls', headers: { ...REBOUND, origin: 'http://app.example' }, rules: APP },
  { name: 'a form without TLS from a page with TLS', headers: { ...REBOUND, origin: 'https://site.example:2379' }, status: 421 },
  { name: 'a foreign page with a cached preflight', headers: { origin: 'https://site.example', 'sec-fetch-site': 'cross-site', 'x-etcd-same-origin': '1' }, status: 403 },
  { name: 'a fetch behind a proxy that ends TLS', headers: { ...REBOUND, 'sec-fetch-site': 'same-origin' } },
  { name: 'a WebSocket behind a proxy that ends TLS', headers: { ...REBOUND, origin: 'https://site.example:2379', upgrade: 'websocket' } },
]

for (const { name, headers, rules, hasTls, status } of rows)
  void test(`${name} ${status === undefined ? 'is served' : `gets ${status}`}`, () =>
    assert.equal(guardWith(rules).rejectionOf(fromBrowser(headers, hasTls))?.status, status))

void test('no response to a browser allows every origin, even from a cache', () => {
  const guard = guardWith()
  assert.deepEqual([...headersFor(guard, fromBrowser({}))], [['Cross-Origin-Resource-Policy', 'same-origin']])
  const headers = headersFor(guard, fromBrowser({ origin: 'http://localhost' }))
  assert.deepEqual(
    [headers.get('Access-Control-Allow-Origin'), headers.get('Vary')],
    ['http://localhost', 'Origin'],
  )
})

void test('a cookie vouches for one origin at the member that issued it', () => {
  const guard = guardWith()
  const cookieFor = (origin: string): string | undefined =>
    headersFor(guard, fromBrowser({ origin, 'sec-fetch-site': 'same-origin' }))
      .get('Set-Cookie')
      ?.split(';')[0]
  const origin = 'https://front.example'
  const cookie = `a=b; ${cookieFor(origin)}`
  assert.equal(guard.rejectionOf(fromBrowser({ origin, cookie })), undefined)
  assert.equal(guard.rejectionOf(fromBrowser({ origin: 'https://other.front.example', cookie }))?.status, 403)
  assert.equal(guardWith().rejectionOf(fromBrowser({ origin, cookie }))?.status, 403)
  assert.equal(cookieFor('null'), undefined)
})

void test("a foreign page that requests the console's script gets neither a cookie nor permission to read it", () => {
  const request = { ...fromBrowser({ origin: 'https://site.example' }), url: '/ui/console-ABC.js' }
  assert.deepEqual([...headersFor(guardWith(), request)], [])
})
