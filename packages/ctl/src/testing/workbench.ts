/** Runs members and etcdutl in the test process, with temporary directories and free ports. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { Client } from '@etcd-ts/client'
import { type MemberOptions, startMember } from '@etcd-ts/server'
import { type Scope, freeAfter, makeTempDir, reservePort } from '@etcd-ts/testkit'
import { run } from '../utl/main.ts'
import { MemoryIo } from './memory-io.ts'
import { MANY_KEYS } from './store-model.ts'

/** Long enough that only a bug reaches it. */
export const WAIT_MS = 120_000

export interface RunningMember {
  readonly client: Client
  readonly endpoint: string
  readonly dataDir: string
  close(): Promise<void>
}

export interface ToolResult {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export class Workbench {
  readonly scope: Scope
  readonly #root: string
  #paths = 0

  constructor(scope: Scope) {
    this.scope = scope
    this.#root = makeTempDir(scope, 'model')
  }

  /** A path that does not exist yet. */
  path(name: string): string {
    return join(this.#root, `${name}-${this.#paths++}`)
  }

  async url(): Promise<string> {
    return `http://127.0.0.1:${await reservePort(this.scope)}`
  }

  /** The flags of `snapshot restore` for a single member. */
  async restoreFlags(peerUrl?: string): Promise<string[]> {
    const url = peerUrl ?? (await this.url())
    return [`--initial-cluster=default=${url}`, `--initial-advertise-peer-urls=${url}`]
  }

  async start(options: MemberOptions & { readonly dataDir: string }): Promise<RunningMember> {
    const member = await startMember({
      unsafeNoFsync: true,
      maxTxnOps: MANY_KEYS,
      heartbeatInterval: 50,
      electionTimeout: 500,
      signal: AbortSignal.timeout(WAIT_MS),
      ...options,
    })
    const endpoint = member.endpoints[0]!
    const client = Client.create({ endpoints: [endpoint] })
    const close = (): Promise<void> => {
      client.close()
      return member.close()
    }
    freeAfter(this.scope, close)
    return { client, endpoint, dataDir: options.dataDir, close }
  }

  /** Runs a member on a directory until `use` settles. */
  async withMember<Result>(
    options: MemberOptions & { readonly dataDir: string },
    use: (member: RunningMember) => Promise<Result>,
  ): Promise<Result> {
    const member = await this.start(options)
    try {
      return await use(member)
    } finally {
      await member.close()
    }
  }
}

export async function etcdutl(...args: readonly string[]): Promise<ToolResult> {
  const io = new MemoryIo()
  const code = await run(args, io)
  return { code, stdout: io.stdout, stderr: io.stderr }
}

/** Runs a command that must succeed. */
export async function etcdutlWell(...args: readonly string[]): Promise<ToolResult> {
  const result = await etcdutl(...args)
  assert.equal(result.code, 0, `etcdutl ${args[0]} fails: ${result.stderr.trim().split('\n').at(-1)}`)
  return result
}
