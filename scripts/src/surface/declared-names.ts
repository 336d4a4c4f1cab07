/** The names that the product declares: in the tables from which it parses and routes, and in its manifest. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gatewayMethods, services } from '@etcd-ts/api'
import { clientRoutes, peerRoutes } from '@etcd-ts/server'
import { repositoryRoot } from '@etcd-ts/testkit'
import { root as etcdctl } from '../../../packages/ctl/dist/commands/root.js'
import { variableOf as ctlVariableOf } from '../../../packages/ctl/dist/connection/environment.js'
import { root as etcdutl } from '../../../packages/ctl/dist/utl/root.js'
import { root as etcdctlV2 } from '../../../packages/ctl/dist/v2/root.js'
import { variableOf } from '../../../packages/server/dist/common/config/environment.js'
import {
  describeFeatures,
  resolveFeatures,
} from '../../../packages/server/dist/common/config/feature-gates.js'
import { flagTable, ignoredFlags } from '../../../packages/server/dist/common/config/flag-table.js'
import { proxyCommands } from '../../../packages/server/dist/common/config/proxy-flags.js'
import * as entryPoints from './entry-points.ts'
import type { Group } from './names.ts'

type Flag = { readonly name: string; readonly short?: string } | { readonly names: readonly string[] }

/** What the commands of the v2 and v3 tools have in common. */
interface Command {
  readonly flags?: readonly Flag[]
  readonly sharedFlags?: readonly Flag[]
  readonly commands?: readonly { readonly name: string; load(): Promise<Command> }[]
}

const read = (...path: string[]) => readFileSync(join(repositoryRoot, ...path), 'utf8')
/** The lines of a bundle are wrapped, also inside strings. */
const readBundle = (name: string) => read('dist', name).replaceAll('\\\n', '')
const dashed = (name: string) => (name.length === 1 ? `-${name}` : `--${name}`)

export async function declaredNames(): Promise<Group[]> {
  const manifest = JSON.parse(read('package.json')) as Record<'bin' | 'exports', object>
  return [
    ['package bin', Object.keys(manifest.bin)],
    ['package exports', Object.keys(manifest.exports)],
    // The bundled declarations do not show whether a class is exported as a value.
    ...Object.entries(entryPoints).map(([name, entry]): Group => [`export ${name}`, Object.keys(entry)]),
    ...serverFlags(),
    ...(await commandFlags('etcdctl', etcdctl)),
    ...(await commandFlags('etcdctl (v2)', etcdctlV2)),
    ...(await commandFlags('etcdutl', etcdutl)),
    ['variable', variables()],
    ...routes(),
    ['header', ownHeaders()],
    ...metrics(),
  ]
}

function serverFlags(): Group[] {
  const help = execFileSync(process.execPath, [join(repositoryRoot, 'bin/etcd-test-cluster'), '--help'])
  return [
    ['command etcd', [...flagTable.map(({ name }) => name), ...ignoredFlags].map(dashed)],
    ['configuration key', flagTable.flatMap(({ name, yaml = [name] }) => yaml?.join('.') ?? [])],
    ['feature gate', describeFeatures(resolveFeatures({})).map(({ name }) => name)],
    ...Object.entries(proxyCommands).map(([name, { flags }]): Group => [
      `command etcd ${name} start`,
      Object.keys(flags).map(dashed),
    ]),
    ['command etcd-test-cluster', String(help).match(/(?<= )--?[a-z][\w-]*/g) ?? []],
  ]
}

async function commandFlags(
  path: string,
  { flags = [], sharedFlags = [], commands = [] }: Command,
): Promise<Group[]> {
  const names = [...flags, ...sharedFlags].flatMap((flag) =>
    'names' in flag ? flag.names : [flag.name, flag.short ?? flag.name],
  )
  const groups: Group[] = [[`command ${path}`, names.map(dashed)]]
  for (const entry of commands)
    groups.push(...(await commandFlags(`${path} ${entry.name}`, await entry.load())))
  return groups
}

/** Those that stand for flags, and those that the bundles spell out. */
function variables(): string[] {
  const bundles = ['server.js', 'etcdctl.js', 'etcdctl-v2.js', 'etcdutl.js']
  return [
    ...flagTable.filter(({ name }) => name !== 'version').map(({ name }) => variableOf(name)),
    ...etcdctl.sharedFlags!.map(ctlVariableOf),
    ...bundles.flatMap(
      (name) => readBundle(name).match(/(?<=["'.])ETCD(CTL|UTL)?_\w+|\bETCD_\w+(?=:)/g) ?? [],
    ),
  ]
}

/** The headers that etcd lacks. Members of different builds exchange them during an upgrade. */
export function ownHeaders(): string[] {
  const names = readBundle('server.js')
    .toLowerCase()
    .match(/\bx-etcd-ts-[\w-]+/g)
  return [...new Set(names)].sort()
}

function routes(): Group[] {
  return [
    ['route client', [...clientRoutes.map(({ path }) => path), ...gatewayMethods.keys()]],
    ['route peer', peerRoutes.map(({ path }) => path)],
    ...Object.entries(services).map(([name, methods]): Group => [`route gRPC ${name}`, Object.keys(methods)]),
  ]
}

/** The reference page is generated from the member's metrics. A scrape would lack the labels of what has not happened yet. */
function metrics(): Group[] {
  const rows = read('docs/reference/metrics.md').matchAll(/^\| (`.+?) \| (\w+) \|(?:([^|\n]*)\|(?=.))?/gm)
  return [...rows].flatMap(([, names, type, labels = '']) =>
    names!.match(/\w+/g)!.map((name): Group => [`metric ${name} (${type})`, labels.match(/\w+/g) ?? []]),
  )
}
