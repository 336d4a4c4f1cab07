import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { type Scope, type ServerProcess, type TlsFiles, makeTempDir, ourCtlCommand } from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'

export const tls: TlsFiles = { ...localhost, caFile: localhost.certFile }

/** Two of these make a database large enough to be closed on a thread of its own. */
const VALUE = 'v'.repeat(700_000)

/**
 * Makes a member that was started with `tls` use its addons and each kind of thread: it writes, hashes a password,
 * defragments and saves a snapshot.
 */
export async function exercise(scope: Scope, server: ServerProcess, ctl = ourCtlCommand()): Promise<void> {
  const [command, ...words] = [
    ...ctl,
    `--endpoints=${server.clientUrl}`,
    `--cacert=${tls.caFile}`,
    `--cert=${tls.certFile}`,
    `--key=${tls.keyFile}`,
    '--dial-timeout=120s',
    '--command-timeout=120s',
  ]
  const etcdctl = async (args: readonly string[], input = ''): Promise<string> => {
    const running = promisify(execFile)(command, [...words, ...args])
    running.child.stdin!.end(input)
    return (await running).stdout
  }
  for (const key of ['a', 'b']) await etcdctl(['put', key], VALUE)
  await etcdctl(['user', 'add', `${server.name}:password`])
  await etcdctl(['defrag'])
  await etcdctl(['snapshot', 'save', join(makeTempDir(scope), 'snapshot.db')])
  assert.ok((await etcdctl(['get', 'a', '--print-value-only'])) === `${VALUE}\n`)
}
