// A kube-apiserver process, and requests to it as an administrator.
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { type Scope, eventually, freeAfter, makeTempDir, reservePort } from '@etcd-ts/testkit'
import { HostProgram } from '../deployment/three-hosts.ts'

export const WAIT_MS = 120_000

type Flags = Readonly<Record<string, string>>

export class ApiServer {
  /** The path of a kubeconfig file for the administrator. */
  readonly kubeconfig: string
  readonly port: number
  readonly #program: HostProgram
  readonly #agent: Agent
  readonly #token = randomUUID()

  private constructor(
    scope: Scope,
    pki: string,
    etcdUrls: readonly string[],
    port: number,
    overrides: Flags,
  ) {
    const directory = makeTempDir(scope, 'apiserver')
    const cluster = {
      server: `https://127.0.0.1:${port}`,
      'tls-server-name': 'kubernetes',
      'certificate-authority-data': readFileSync(join(pki, 'ca.crt'), 'base64'),
    }
    const config = {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'admin', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    }
    this.kubeconfig = join(directory, 'kubeconfig')
    writeFileSync(this.kubeconfig, JSON.stringify(config), { mode: 0o600 })
    const tokens = join(directory, 'tokens.csv')
    writeFileSync(tokens, `${this.#token},admin,admin,system:masters\n`)
    const flags = {
      'etcd-servers': etcdUrls.join(','),
      'etcd-cafile': join(pki, 'etcd', 'ca.crt'),
      'etcd-certfile': join(pki, 'apiserver-etcd-client.crt'),
      'etcd-keyfile': join(pki, 'apiserver-etcd-client.key'),
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none', // the Service `kubernetes` cannot point to a loopback address
      'secure-port': port,
      'tls-cert-file': join(pki, 'apiserver.crt'),
      'tls-private-key-file': join(pki, 'apiserver.key'),
      'token-auth-file': tokens,
      'authorization-mode': 'Node,RBAC',
      'service-account-issuer': 'https://kubernetes.default.svc.cluster.local',
      'service-account-key-file': join(pki, 'sa.pub'),
      'service-account-signing-key-file': join(pki, 'sa.key'),
      'service-cluster-ip-range': '10.96.0.0/12',
      // Reads and watches of Secrets go to etcd, and those of other resources to the API server's cache.
      'watch-cache-sizes': 'secrets#0',
      // The defaults, five minutes and an hour, are longer than the test.
      'etcd-compaction-interval': '20s',
      'event-ttl': '2s',
      'lease-reuse-duration-seconds': 1,
      ...overrides,
    }
    const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
    this.#program = new HostProgram(spawn('kube-apiserver', words, { env: { PATH: process.env['PATH'] } }))
    this.port = port
    this.#agent = new Agent({ keepAlive: true, ca: readFileSync(join(pki, 'ca.crt')) })
    freeAfter(scope, () => this.kill())
  }

  /** Starts an API server with kubeadm's certificates in `pki`, and waits until it is ready. */
  static async start(
    scope: Scope,
    pki: string,
    etcdUrls: readonly string[],
    flags: Flags = {},
  ): Promise<ApiServer> {
    const server = new ApiServer(scope, pki, etcdUrls, await reservePort(scope), flags)
    await server.#program.log.waitFor(/Serving securely/, { timeoutMs: WAIT_MS })
    for (const path of ['/readyz', '/api/v1/namespaces/default']) {
      await eventually(
        path,
        WAIT_MS,
        async () => (await server.send('GET', path)).status === 200 || undefined,
      )
    }
    return server
  }

  get logLines(): readonly string[] {
    return this.#program.log.lines
  }

  /** Resolves when the response begins. */
  open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
      const headers = { authorization: `Bearer ${this.#token}`, 'content-type': type }
      request({ host: '127.0.0.1', port: this.port, agent: this.#agent, method, path, headers }, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body))
    })
  }

  async send(method: string, path: string, body?: object): Promise<{ status: number; body: string }> {
    const response = await this.open(method, path, body)
    return { status: response.statusCode!, body: await text(response) }
  }

  /** Like `send`, but parses the response. @throws Error unless the request succeeds */
  async json<T>(method: string, path: string, body?: object): Promise<T> {
    const response = await this.send(method, path, body)
    if (response.status >= 300) throw new Error(`${method} ${path}: ${response.body}`)
    return JSON.parse(response.body) as T
  }

  /** The sum of the samples in /metrics whose name and labels match. */
  async metric(pattern: RegExp): Promise<number> {
    const lines = (await this.send('GET', '/metrics')).body.split('\n')
    const samples = lines.filter((line) => !line.startsWith('#') && pattern.test(line))
    return samples.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
  }

  async kill(): Promise<void> {
    await this.#program.kill()
    this.#agent.destroy()
  }
}
