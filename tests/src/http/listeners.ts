import { type Scope, ServerProcess, type ServerProgram, reservePort } from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'
import type { Address } from './raw-http.ts'

export type Listeners = Readonly<Record<'client' | 'metrics' | 'peer', Address>>

/** Starts a member with a metrics URL. With TLS, no listener requires a certificate of its clients. */
export async function startListeners(
  scope: Scope,
  program: ServerProgram,
  hasTls: boolean,
  flags: readonly string[] = [],
): Promise<Listeners> {
  const [client, metrics, peer] = [
    await reservePort(scope),
    await reservePort(scope),
    await reservePort(scope),
  ]
  const urlOf = (port: number): string => `${hasTls ? 'https' : 'http'}://127.0.0.1:${port}`
  const tlsFlags = ['', 'peer-'].flatMap((prefix) => [
    `--${prefix}cert-file=${localhost.certFile}`,
    `--${prefix}key-file=${localhost.keyFile}`,
  ])
  await ServerProcess.start(scope, {
    program,
    ports: { client, peer },
    cluster: { initialCluster: `m1=${urlOf(peer)}`, advertisePeerUrl: urlOf(peer) },
    flags: [
      `--listen-client-urls=${urlOf(client)}`,
      `--advertise-client-urls=${urlOf(client)}`,
      `--listen-peer-urls=${urlOf(peer)}`,
      `--listen-metrics-urls=${urlOf(metrics)}`,
      ...(hasTls ? tlsFlags : []),
      ...flags,
    ],
  })
  return {
    client: { port: client, hasTls },
    metrics: { port: metrics, hasTls },
    peer: { port: peer, hasTls },
  }
}
