// A stand-in for a container of the Dockerfile's image: this checkout and this machine's programs, under a read-only root.
import { chmodSync, mkdirSync, existsSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type Scope, makeTempDir, repositoryRoot } from '@etcd-ts/testkit'
import type { Host, HostProgram } from '../deployment/three-hosts.ts'

export interface Mount {
  readonly source: string
  readonly target: string
  readonly isWritable?: boolean
}

export interface ContainerOptions {
  readonly command: readonly string[]
  readonly env: ReadonlyMap<string, string>
  readonly mounts: readonly Mount[]
  /** `UID:GID` */
  readonly user: string
}

const SYSTEM = ['/usr', '/bin', '/lib', '/lib64', '/dev/null', '/dev/urandom', '/proc', '/etc/nsswitch.conf']
const IMAGE: readonly Mount[] = [
  ...SYSTEM.filter(existsSync).map((path) => ({ source: path, target: path })),
  { source: repositoryRoot, target: '/opt/etcd' },
  { source: process.execPath, target: '/opt/node/node' },
]

export function startContainer(
  scope: Scope,
  host: Host,
  { command, env, mounts, user }: ContainerOptions,
): HostProgram {
  const root = makeTempDir(scope, 'container')
  chmodSync(root, 0o755)
  // Each command of a host has its own mount namespace, so the mounts end with the process.
  const steps = [{ source: root, target: '/' }, ...IMAGE, ...mounts].map(
    ({ source, target, isWritable }: Mount) => {
      const path = join(root, target)
      const isDirectory = statSync(source).isDirectory()
      mkdirSync(isDirectory ? path : dirname(path), { recursive: true })
      if (!isDirectory) writeFileSync(path, '')
      return `mount --rbind -o ${isWritable ? 'rw' : 'ro'} '${source}' '${path}'`
    },
  )
  const variables = ['PATH=/opt/etcd/bin:/opt/node:/usr/bin', ...[...env].map((pair) => pair.join('='))]
  const script = [...steps, `exec chroot --userspec=${user} "$0" /usr/bin/env -i "$@"`].join(' && ')
  return host.start(scope, '/usr/sbin', ['sh', '-c', script, root, ...variables, ...command])
}
