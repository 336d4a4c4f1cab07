/** Presents the certificates of each set-up to a program, and reports which it accepts. */
import { once } from 'node:events'
import { createServer } from 'node:net'
import { type SecureContext, TLSSocket, connect, createSecureContext } from 'node:tls'
import { ManualScope, type Scope, freeAfter, reservePorts } from '@etcd-ts/testkit'
import type { SetUp } from './set-ups.ts'

/** The names of the set-ups that were accepted. */
export type Accepted = ReadonlySet<string>

const contexts = { 'TLSv1.2': new Map<SetUp, SecureContext>(), 'TLSv1.3': new Map<SetUp, SecureContext>() }

type Version = keyof typeof contexts

function contextOf(setUp: SetUp, maxVersion: Version): SecureContext {
  const { cert, key } = setUp
  const known = contexts[maxVersion]
  // OpenSSL would not send weak certificates otherwise.
  const ciphers = 'DEFAULT:@SECLEVEL=0'
  if (!known.has(setUp)) known.set(setUp, createSecureContext({ cert, key, ca: [], ciphers, maxVersion }))
  return known.get(setUp)!
}

function acceptedOf(setUps: readonly SetUp[], verdicts: readonly boolean[]): Accepted {
  return new Set(setUps.filter((_, index) => verdicts[index]).map(({ name }) => name))
}

/**
 * Sends a request to a server with each certificate. A set-up is accepted if the request is served.
 *
 * @param resumes whether to judge only a second connection, which tries to resume the TLS session of the first
 */
export async function acceptedByServer(
  setUps: readonly SetUp[],
  port: number,
  { maxVersion = 'TLSv1.3', resumes = false }: { maxVersion?: Version; resumes?: boolean } = {},
): Promise<Accepted> {
  const verdicts: boolean[] = []
  for (const setUp of setUps) {
    let session: Buffer | undefined
    const isServed = (): Promise<boolean> =>
      new Promise((resolve) => {
        const secureContext = contextOf(setUp, maxVersion)
        const socket = connect({
          host: '127.0.0.1',
          port,
          secureContext,
          rejectUnauthorized: false,
          ...(session && { session }),
        })
        socket.on('session', (given: Buffer) => (session = given))
        socket.on('data', (chunk: Buffer) => {
          resolve(/^HTTP\/1.1 (200|404) /.test(chunk.toString()))
          socket.destroy()
        })
        socket.on('error', () => undefined) // a TLS alert
        socket.on('close', () => resolve(false))
        socket.write('GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n')
      })
    if (resumes) await isServed()
    verdicts.push(await isServed())
  }
  return acceptedOf(setUps, verdicts)
}

/**
 * Starts a server for each certificate. A set-up counts as accepted if the client sends any byte after the handshake.
 *
 * @param start starts a client that connects to every URL, and stops with `scope`
 */
export async function acceptedByClient(
  setUps: readonly SetUp[],
  host: string,
  start: (scope: Scope, urls: string[]) => unknown,
  maxVersion: Version = 'TLSv1.3',
): Promise<Accepted> {
  const scope = new ManualScope()
  try {
    // The first connection decides. On an ephemeral port, it could come from a client of the port's previous owner.
    const ports = await reservePorts(scope, setUps.length)
    const servers = ports.map((port) => createServer().listen(port, '127.0.0.1'))
    freeAfter(scope, () => servers.forEach((server) => server.close()))
    await Promise.all(servers.map((server) => once(server, 'listening')))
    const verdicts = servers.map(
      (server, index) =>
        new Promise<boolean>((resolve) =>
          server.once('connection', (plain) => {
            server.on('connection', (retry) => retry.destroy())
            const secureContext = contextOf(setUps[index]!, maxVersion)
            const socket = new TLSSocket(plain, {
              isServer: true,
              secureContext,
              ALPNProtocols: ['http/1.1', 'h2'],
            })
            const end = (isAccepted: boolean): void => {
              resolve(isAccepted)
              socket.destroy()
            }
            socket.on('data', () => end(true))
            for (const event of ['error', 'end', 'close']) socket.on(event, () => end(false))
          }),
        ),
    )
    await start(
      scope,
      ports.map((port) => `https://${host}:${port}`),
    )
    return acceptedOf(setUps, await Promise.all(verdicts))
  } finally {
    await scope.end()
  }
}
