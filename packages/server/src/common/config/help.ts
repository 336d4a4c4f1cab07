import { flagTable } from './flag-table.ts'
import type { FlagRow, HelpGroup } from './flag-types.ts'

/** Printed to stderr for `--help`, and after a command-line error. */
export const usageText = `Usage:

  etcd [flags]
    Start a member.

  etcd --version
    Print the version.

  etcd -h | --help
    Print this text and the list of flags.

  etcd --config-file
    Read the configuration from a YAML file. Other flags and variables are ignored, or rejected if they restrict access.

  etcd gateway
    Start a proxy that forwards TCP connections to members.

  etcd grpc-proxy
    Start a proxy for the v3 API.

`

/** Printed to stdout for `--help`. */
export function flagListText(): string {
  const groups = new Map<HelpGroup, string>()
  for (const row of flagTable) groups.set(row.group, (groups.get(row.group) ?? '') + describe(row))
  return `${[...groups].map(([group, flags]) => `${group}:\n${flags}`).join('\n')}\n`
}

function describe(row: FlagRow): string {
  const byDefault = row.name === 'data-dir' ? 'NAME.etcd' : row.default
  const help = row.noEffect !== undefined ? `${row.help} (no effect in this server)` : row.help
  return `  --${row.name} '${byDefault}'\n    ${help}\n`
}
