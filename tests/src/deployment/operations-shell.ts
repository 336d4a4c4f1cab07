/** Runs the commands of docs/operations/ against members with other addresses and directories. */
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import {
  type Scope,
  type ServerProcess,
  cleanEnvironment,
  eventually,
  freeAfter,
  repositoryRoot,
} from '@etcd-ts/testkit'
import { blocks } from './operations-blocks.ts'

const run = promisify(execFile)
type Members = readonly ServerProcess[]

/** `10.0.0.N` and `mN.etcd` stand for the members and their directories, and `10.0.1.N` for those from the fourth on. */
export function translate(text: string, members: Members): string {
  return `PATH=${repositoryRoot}/bin:$PATH\n${text}`
    .replace(/10\.0\.([01])\.(\d):(2379|2380)/g, (_, network: string, n: string, port: string) => {
      const { clientPort, peerPort } = members[3 * Number(network) + Number(n) - 1]!
      return `127.0.0.1:${port === '2379' ? clientPort : peerPort}`
    })
    .replace(/\bm(\d)\.etcd\b/g, (_, n: string) => members[Number(n) - 1]!.dataDir)
}

/** Masks what differs between runs: directories, IDs, hashes, and numbers other than counts of members. */
function masked(line: string): string {
  return line
    .replace(/(?<= )\/[^\s,]+|\bm\d\.etcd/g, 'DIRECTORY')
    .replace(/\b[\da-f]{6,}\b|(?<=^\| +)[\da-f]+|\d[\d.]*(?:[mµ]?s\b)?(?! members| of \d| voters)/g, 'N')
    .replace(/([ -])\1+/g, '$1')
}

/** Runs commands. If they are one block, its output must have the lines that the page shows. @returns the output */
export async function type(text: string, folder: string, members: Members): Promise<string> {
  const command = translate(text, members)
  const endpoints = members.slice(0, 3).map(({ clientPort }) => `http://127.0.0.1:${clientPort}`)
  const local = command.includes('--endpoints') ? {} : { ETCDCTL_ENDPOINTS: endpoints.join(',') }
  const env = { ...cleanEnvironment(), ...local }
  const { stdout } = await run('bash', ['--norc', '-euo', 'pipefail', '-c', command], { cwd: folder, env })
  const printed = stdout.split('\n').map(masked)
  for (const line of blocks.flatMap((block) => (block.text === text ? block.output : [])))
    assert.ok(line === '...' || printed.includes(masked(line)), `no "${line}" in:\n${stdout}`)
  return stdout
}

/** Repeats commands until they succeed, as a reader does while members start. */
export function repeat(text: string, folder: string, members: Members): Promise<string> {
  const attempt = (): Promise<string> => type(text, folder, members)
  // After the timeout, a last attempt reports the commands' own error.
  return eventually(text, 120_000, () => attempt().catch(() => undefined)).catch(attempt)
}

/** Runs commands, the last of which starts a server. @returns a function that stops it before the test ends */
export function startAs(t: Scope, text: string, folder: string, members: Members): () => Promise<unknown> {
  const command = translate(text.replace(/^(etcd|env) /m, 'exec $&'), members)
  const server = spawn('bash', ['--norc', '-euc', command], {
    cwd: folder,
    env: cleanEnvironment(),
    stdio: 'ignore',
  })
  const exited = once(server, 'exit')
  const stop = (): Promise<unknown> => {
    server.kill('SIGKILL')
    return exited
  }
  freeAfter(t, async () => void (await stop()))
  return stop
}

/** Adapts the command for one member to member `n`. */
export function forMember(n: number, text: string): string {
  return text.replace(/(?<=--name m|urls https?:\/\/10\.0\.[01]\.)\d|(?<=\bm)\d(?=\.|-peer)/g, String(n))
}

/** Runs the command that starts one member for each of the three. */
export function startEach(t: Scope, text: string, folder: string, members: Members): void {
  for (const n of [1, 2, 3]) startAs(t, forMember(n, text), folder, members)
}
