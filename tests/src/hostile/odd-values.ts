// Headers, paths and bodies that no well-behaved client sends.

export type Header = readonly [name: string, value: string]

const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64url')
const jwt = (header: string, claims: string): string => `${base64(header)}.${base64(claims)}.AA`

const TOKENS = [
  '',
  ' ',
  '"',
  '.',
  '..',
  'a.-1',
  `a.${'9'.repeat(30)}`,
  '\xff\x80',
  'a\tb',
  '%',
  'a'.repeat(9000),
  jwt('null', 'null'),
  jwt('{"alg":"HS256"}', '{"username":[],"revision":1e999,"exp":"a"}'),
]

/** Every way to send a token. */
export const tokenHeaders: readonly ((token: string) => Header)[] = [
  (token) => ['authorization', token],
  (token) => ['authorization', `Bearer ${token}`],
  (token) => ['token', token],
  (token) => ['grpc-metadata-token', token],
  (token) => ['cookie', `token=${token}`],
  (token) => ['sec-websocket-protocol', `Bearer, ${token}`],
]

const VALUES: Readonly<Record<string, readonly string[]>> = {
  'accept-encoding': ['gzip', 'gzip;q=', '*;q=-1'],
  authorization: ['Basic', 'Basic !', `Basic ${base64(':')}`, `Basic ${base64('x:x')}`],
  'client-api-version': ['', '\xff'],
  connection: ['close', 'upgrade'],
  constructor: ['a'],
  'content-length': ['0', '-1', '1e3', '9'.repeat(30)],
  'content-type': ['', 'application/grpc+', 'application/x-www-form-urlencoded', 'multipart/form-data'],
  cookie: [';;=', 'token'],
  expect: ['100-continue', 'a'],
  'grpc-encoding': ['gzip', '__proto__'],
  'grpc-metadata-': ['a'],
  'grpc-metadata-a-bin': ['!'],
  'grpc-timeout': ['', '0n', '-1S', '99999999H', '1x'],
  hasleader: ['true'],
  host: ['', '[', 'a:99999'],
  'if-none-match': ['*'],
  origin: ['null', '//', '\xff'],
  'sec-websocket-extensions': ['permessage-deflate', ';='],
  'sec-websocket-key': [''],
  'sec-websocket-version': ['0'],
  te: ['a'],
  'transfer-encoding': ['chunked', 'gzip'],
  upgrade: ['h2c', 'websocket'],
  'x-etcd-cluster-id': ['', 'z'],
  'x-forwarded-for': [',', '\xff'],
  'x-http-method-override': ['GET', '\xff'],
  'x-min-cluster-version': ['', '1e9.0.0'],
  'x-peerurls': [',', '['],
  'x-server-from': ['', 'f'.repeat(17)],
  'x-server-version': ['', '3'],
}

export const oddHeaders: readonly Header[] = [
  ...tokenHeaders.flatMap((headerOf) => TOKENS.map(headerOf)),
  ...Object.entries(VALUES).flatMap(([name, values]) => values.map((value): Header => [name, value])),
]

export const oddMethods = ['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'OPTIONS', 'CONNECT', 'PATCH']

const NUMBERS = ['', '-1', '1', '9007199254740993', '18446744073709551615', '1e999']

/** These are appended to a path. */
export const oddSuffixes: readonly string[] = [
  '/',
  '//',
  '/..',
  '/%',
  '/%00',
  '/%ff',
  '/\xff',
  '/__proto__',
  '/0',
  `/${'f'.repeat(17)}`,
  '#',
  '?%',
  `/${'a/'.repeat(2000)}`,
  ...['verbose', 'exclude=%ff', 'serializable=true', 'method=%00', 'dir=true', 'quorum=true'].map(
    (query) => `?${query}`,
  ),
  ...['ttl', 'prevIndex', 'wait=true&recursive=true&stream=true&waitIndex'].flatMap((name) =>
    NUMBERS.map((number) => `?${name}=${number}`),
  ),
]

export const oddBodies: readonly Buffer[] = [
  '',
  'null',
  '[]',
  '{',
  '{}{}',
  '"',
  '{"key":{}}',
  '{"__proto__":null}',
  '{"revision":1e999}',
  '{"revision":-9223372036854775808}',
  '{"peerURLs":[null]}',
  '{"user":1,"roles":{}}',
  'value=%&ttl=%ff',
  '['.repeat(20_000),
  '\x0a\xff\xff\xff\xff\x0f',
  '\x08\x80',
  '\xff'.repeat(16),
  '\0'.repeat(16),
].map((text) => Buffer.from(text, 'latin1'))
