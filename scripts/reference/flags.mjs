import { variableOf } from '../../packages/server/src/common/config/environment.ts'
import { describeFeatures, resolveFeatures } from '../../packages/server/src/common/config/feature-gates.ts'
import { flagTable, ignoredFlags, ownFlags } from '../../packages/server/src/common/config/flag-table.ts'
import { aliasKeys, refusedKeys } from '../../packages/server/src/common/config/flagless-keys.ts'
import { fileKeyOf } from '../../packages/server/src/common/config/flag-types.ts'
import { flagRow } from '../../packages/server/src/common/config/flag-values.ts'
import { ineffectiveProxyFlags, proxyCommands } from '../../packages/server/src/common/config/proxy-flags.ts'
import { code, table } from '../markdown.mjs'

export const path = 'docs/reference/flags.md'

const NO_EFFECT = '**No effect.**'

const PROXY_REASONS = {
  'enable-pprof': 'The proxy has no users to restrict profiles to. Use `node --cpu-prof`.',
  'experimental-leasing-prefix': 'The proxy caches no keys.',
}

const OVERWRITTEN = 'etcd overwrites them. Use `client-transport-security` and `peer-transport-security`.'

/** Keys that look like restrictions, but have no effect in etcd. */
const DEAD_RESTRICTIONS = [
  [
    '*TLSInfo.TrustedCAFile *TLSInfo.ClientCertAuth *TLSInfo.AllowedCNs *TLSInfo.AllowedHostnames',
    OVERWRITTEN,
  ],
  [
    '*TLSInfo.MinVersion *TLSInfo.MaxVersion',
    'etcd overwrites them. Use `tls-min-version` and `tls-max-version`.',
  ],
  ['HostWhitelist', 'In etcd it only adds to `*`. Use `host-whitelist`.'],
]

/** Keys that etcd reads, and that a member ignores. */
const IGNORED_KEYS = [
  [
    '*TLSInfo.CertFile *TLSInfo.KeyFile *TLSInfo.ClientCertFile *TLSInfo.ClientKeyFile ClientAutoTLS PeerAutoTLS',
    OVERWRITTEN,
  ],
  ['PeerTLSInfo.SkipClientSANVerify', 'Use `peer-transport-security.skip-client-san-verification`.'],
  [
    'client-transport-security.skip-client-san-verification ClientTLSInfo.SkipClientSANVerify',
    "A client's address is never checked against its certificate.",
  ],
  [
    '*TLSInfo.InsecureSkipVerify *TLSInfo.EmptyCN ClientTLSInfo.ServerName',
    'They do not change how a member verifies certificates.',
  ],
  ['*TLSInfo.LocalAddr', 'Use the gate `SetMemberLocalAddr`.'],
  [
    'ACUrls AdvertiseClientUrls APUrls AdvertisePeerUrls ListenMetricsUrls',
    'Use `advertise-client-urls`, `initial-advertise-peer-urls` and `listen-metrics-urls`.',
  ],
  ['discovery-config.client.auth.token', 'Use `username` and `password` in the same map.'],
  [
    'discovery-config.client.max-request-bytes discovery-config.client.max-recv-bytes',
    'Discovery exchanges only small messages.',
  ],
  [
    '*TLSInfo.HandshakeFailure *TLSInfo.Logger ZapLoggerBuilder grpc-additional-server-options ServerFeatureGate FlagsExplicitlySet Fallback',
    'They are internal to etcd, or meant for Go programs that embed it.',
  ],
]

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
  // It gets no warning, since a member does what it asks for.
  if (row.name === 'socket-reuse-address') description.push(NO_EFFECT)
  if (ownFlags.includes(row.name)) description.push('**Not in etcd.**')
  const variable = row.name === 'version' ? 'none' : code(variableOf(row.name))
  const key = row.yaml === null ? 'none' : code(fileKeyOf(row))
  return [code(`--${row.name}`), code(row.default), description.join(' '), variable, key]
}

function flagSection(group) {
  const rows = flagTable.filter((row) => row.group === group).map(flagCells)
  return `## ${group}\n\n${table(['Flag', 'Default', 'Description', 'Variable', 'File key'], rows)}`
}

function keyRows(rows, effect) {
  return rows.map(([keys, reason]) => [
    keys
      .split(' ')
      .map((key) => code(key))
      .join(', '),
    `${effect} ${reason}`,
  ])
}

function otherKeyTable() {
  return table(
    ['File key', 'Effect'],
    [
      ...Object.entries(aliasKeys).map(([key, flag]) => [code(key), `Sets ${code(`--${flag}`)}.`]),
      ...Object.entries(refusedKeys).map(([key, other]) => [code(key), `**Refused.** Use ${code(other)}.`]),
      ...keyRows(DEAD_RESTRICTIONS, '**Refused.**'),
      ...keyRows(IGNORED_KEYS, NO_EFFECT),
    ],
  )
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

1. If \`--config-file\` or \`ETCD_CONFIG_FILE\` names a file, only that file applies. Other flags and variables are ignored, except for [restrictions](#restrictions).
2. Otherwise each setting comes from its flag or from its variable. Giving them different values is an error, even if the variable is empty.
3. A setting that is not given takes its default. An empty variable counts as not given.

If a flag is given under both its current and an earlier name, the current name wins. An unknown flag is an error. An unknown
\`ETCD_*\` variable or file key is logged as a warning, with the name that was probably meant.

| Value | Syntax |
| --- | --- |
| Boolean | \`--pre-vote\` or \`--pre-vote=false\`. The \`=\` is required: \`--pre-vote false\` is an error. |
| Duration | A number with a unit: \`100ms\`, \`5s\`, \`1h30m\`. In the file, a bare number means nanoseconds. |
| List | Comma-separated. The file also accepts a YAML list, in which an allowed name of certificates may contain a comma or be empty. |

The file is YAML, and the case of its keys does not matter. In the tables below, a dot in a file key stands for a nested map:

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

### Restrictions

A restriction takes effect, or the member does not start, and says what to set instead. These flags count as restrictions if their value is not
the default, empty or \`*\`: ${flagTable.flatMap((row) => (row.restricts ? [code(`--${row.name}`)] : [])).join(', ')}.

| A member does not start with | unless |
| --- | --- |
| a restriction in a flag or variable, beside a configuration file | the file sets the same value |
| a restriction in a misspelt variable, or in a key that is misspelt, misplaced or in a second YAML document | the right name has the same value |
| a duplicate key that lifts a restriction | |
| \`--client-cert-auth\`, allowed names or a CRL, but no \`--trusted-ca-file\`; likewise for peers | none of that side's URLs has TLS |
| any of those or a CA file, and a certificate from \`--auto-tls\`; likewise for peers | none of that side's URLs has TLS |
| any of those for clients, and the default client URL, which has no TLS | |

\`ETCD_ROOT_PASSWORD\` stands for \`--require-auth\` with that \`--join-password\`, and \`ETCD_ROOT_PASSWORD_FILE\` names a file that contains
the password. A setting that contradicts them is an error, and so is a configuration file that does not say the same.

${groups.map(flagSection).join('\n\n')}

## Other keys of the file

etcd also reads these keys, most of which are the names of fields in its Go structures. A member does not start with a key marked **Refused**,
unless it is empty, because it may restrict access. It logs a key marked **No effect** as unknown. \`*TLSInfo\` stands for \`ClientTLSInfo\` and
\`PeerTLSInfo\`. Their \`AllowedCN\` and \`AllowedHostname\` hold one name, and exclude the list of the same kind.

${otherKeyTable()}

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
