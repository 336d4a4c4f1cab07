import { variableOf } from '../../packages/server/dist/common/config/environment.js'
import { describeFeatures, resolveFeatures } from '../../packages/server/dist/common/config/feature-gates.js'
import { flagTable, ignoredFlags, ownFlags } from '../../packages/server/dist/common/config/flag-table.js'
import { flagRow } from '../../packages/server/dist/common/config/flag-values.js'
import { ineffectiveProxyFlags, proxyCommands } from '../../packages/server/dist/common/config/proxy-flags.js'
import { code, table } from '../markdown.mjs'

export const path = 'docs/reference/flags.md'

const NO_EFFECT = '**No effect.**'

const PROXY_REASONS = {
  'trusted-ca-file': 'The gateway forwards bytes, and leaves the verification of members to its clients.',
  'enable-pprof': 'The proxy has no users to restrict profiles to. Use `node --cpu-prof`.',
  'experimental-leasing-prefix': 'The proxy caches no keys.',
}

const GATE_EFFECTS = {
  SetMemberLocalAddr:
    'Connect to peers from the first IP address in `--initial-advertise-peer-urls` that is neither loopback nor a wildcard. The machine must have that address.',
  InitialCorruptCheck:
    "On restart, compare the member's hash with those of its peers before serving clients.",
  CompactHashCheck:
    'The leader raises the CORRUPT alarm if the compaction hashes of the members differ, instead of only reporting that.',
  LeaseCheckpoint: 'Replicate the remaining TTL of long leases, so that a leader change does not reset it.',
  LeaseCheckpointPersist:
    'Also store those checkpoints in the database, which is always done from cluster version 3.6. Requires `LeaseCheckpoint`.',
}

/** Keeps Markdown from interpreting the characters of a help text. */
const plain = (text) => text.replace(/[*<]/g, '\\$&')

function flagCells(row) {
  const { noEffect } = flagRow(row.oldNameOf ?? row.name)
  const description = [plain(row.help)]
  if (noEffect) description.push(NO_EFFECT, noEffect)
  if (ownFlags.includes(row.name)) description.push('**Not in etcd.**')
  const variable = row.name === 'version' ? 'none' : code(variableOf(row.name))
  const key = row.yaml === null ? 'none' : code((row.yaml ?? [row.name]).join('.'))
  return [code(`--${row.name}`), code(row.default), description.join(' '), variable, key]
}

function flagSection(group) {
  const rows = flagTable.filter((row) => row.group === group).map(flagCells)
  return `## ${group}\n\n${table(['Flag', 'Default', 'Description', 'Variable', 'File key'], rows)}`
}

function gateTable() {
  const rows = describeFeatures(resolveFeatures({})).map(({ name, stage, isEnabled }) => [
    code(name),
    stage.toLowerCase(),
    code(String(isEnabled)),
    GATE_EFFECTS[name] ?? NO_EFFECT,
  ])
  return table(['Gate', 'Stage', 'Default', 'Effect'], rows)
}

function proxyTable(command) {
  const rows = Object.entries(proxyCommands[command].flags).map(([name, [type, byDefault, help]]) => [
    code(`--${name}`),
    type,
    code(byDefault.replace(/^["[]|["\]]$/g, '')),
    `${help[0].toUpperCase()}${plain(help.slice(1))}.${ineffectiveProxyFlags[command].includes(name) ? ` ${NO_EFFECT} ${PROXY_REASONS[name]}` : ''}`,
  ])
  return table(['Flag', 'Type', 'Default', 'Description'], rows)
}

export async function render() {
  const groups = [...new Set(flagTable.map((row) => row.group))]
  return `# Server flags and configuration

\`etcd\` accepts the flags of etcd 3.4 to 3.7, and \`etcd --help\` lists them. A flag marked ${NO_EFFECT.replace('.', '')} is accepted so that an
existing configuration still starts.

## Flags, variables and the configuration file

A member takes its settings either from a configuration file, or from flags and environment variables. It never merges the two.

1. If \`--config-file\` or \`ETCD_CONFIG_FILE\` names a file, only that file applies. All other flags and variables are ignored.
2. Otherwise each setting comes from its flag or from its variable. Giving them different values is an error, even if the variable is empty.
3. A setting that is not given takes its default. An empty variable counts as not given.

If a flag is given under both its current and an earlier name, the current name wins. An unknown flag is an error. An unknown
\`ETCD_*\` variable or file key is logged as a warning, with the closest valid name.

| Value | Syntax |
| --- | --- |
| Boolean | \`--pre-vote\` or \`--pre-vote=false\`. The \`=\` is required: \`--pre-vote false\` is an error. |
| Duration | A number with a unit: \`100ms\`, \`5s\`, \`1h30m\`. In the file, a bare number means nanoseconds. |
| List | Comma-separated. The file also accepts a YAML list. |

The file is YAML. In the tables below, a dot in a file key stands for a nested map:

\`\`\`yaml
name: m1
data-dir: /var/lib/etcd
listen-client-urls: https://10.0.0.1:2379
advertise-client-urls: https://10.0.0.1:2379
auto-compaction-retention: 1h
client-transport-security:
  cert-file: /etc/etcd/server.crt
  key-file: /etc/etcd/server.key
\`\`\`

${groups.map(flagSection).join('\n\n')}

## Ignored flags

These flags of etcd 0.4 are ignored with a warning: ${ignoredFlags.map((name) => code(`--${name}`)).join(', ')}.

## Feature gates

Set gates with \`--feature-gates=NAME=true,NAME=false\`. \`AllAlpha\` and \`AllBeta\` set every gate of a stage that is not listed by name.

${gateTable()}

## etcd gateway start

The gateway is a TCP proxy. It reads only flags, not variables or a configuration file.

${proxyTable('gateway')}

## etcd grpc-proxy start

The gRPC proxy forwards v3 requests. It reads only flags, not variables or a configuration file.

${proxyTable('grpc-proxy')}
`
}
