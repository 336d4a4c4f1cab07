import assert from 'node:assert/strict'
import { join } from 'node:path'
import { openLmdbBackend } from '@etcd-ts/backend'
import { systemClock } from '@etcd-ts/platform'
import type { ClusterMember } from '@etcd-ts/testkit'

/** Changes a value on the disk of a stopped member, with a valid checksum. */
export async function spoil(
  { server }: Pick<ClusterMember, 'server'>,
  from: string,
  to: string,
): Promise<void> {
  const backend = openLmdbBackend({
    path: join(server.dataDir, 'member', 'snap', 'db'),
    clock: systemClock,
    onWriteFailed: (error) => assert.fail(error),
  })
  const [key, value] = backend.range('key').find((row) => Buffer.from(row[1]).includes(from))!
  const text = Buffer.from(value).toString('latin1').replace(from, to)
  backend.put('key', key, Buffer.from(text, 'latin1'))
  await backend.close()
}
