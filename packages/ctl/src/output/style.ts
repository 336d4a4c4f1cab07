/**
 * Everything that `--output-version` changes. By default, what etcdctl 3.4 printed keeps its place and wording. Commands
 * read these properties, and never test for a release.
 */
import { quote } from '@etcd-ts/api'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import type { Io } from '../process/io.ts'
import { hexLease } from './lease-id.ts'
import { boxTable, table } from './table.ts'

/** The parsed flags of a command line. */
export interface TextFlags {
  text(name: string): string
}

export const outputVersionFlag = {
  name: 'output-version',
  type: 'string',
  newer: true,
  usage: '3.7: print what the tools of etcd 3.7 print (also ETCDCTL_OUTPUT_VERSION)',
} as const

export const defaultStyle = {
  table,
  /** Orders the headings or cells of `endpoint status`. */
  statusColumns: (cells: readonly string[]): readonly string[] => cells,
  /** A cluster or member ID in the fields format. */
  fieldId: (id: bigint): string => String(id),
  fieldLeaseId: (id: bigint): string => String(id),
  showsZeroRevision: true,
  /** Whether `auth status` and `downgrade` support the fields format. */
  hasExtraFields: true,
  txnJson: (json: string): string => json,
  compactedEventsJson: '[]',
  /** The JSON of `endpoint status` and `endpoint hashkv` if no endpoint responds. */
  noEndpointsJson: '[]',
  alarmFieldsNeedHeader: true,
  /** Whether `snapshot save` prints a member's error with its gRPC code. */
  showsSnapshotErrorCode: false,
  /** Whether `hashkv` and `migrate` report a missing database as a failed `stat`. */
  statsDatabase: false,
  learnerAdded: 'added to',
  alarmLineEnd: ' \n',
  /** Whether `del KEY RANGE_END` warns and waits, unless `--range` is set. */
  warnsOfRangeDelete: false,
  /** Whether `snapshot status` counts live keys instead of rows. */
  countsLiveKeys: false,
  /** The storage version of a snapshot that records none. Undefined omits the column. */
  missingVersion: undefined as string | undefined,
  /** Whether etcdctl prints the usage to standard output after a usage error, and then repeats the error. */
  repeatsUsageError: true,
  /** Whether a wrong argument of `completion` or `hashkv` is a usage error. */
  checksOneArgument: false,
  defragFailure: (endpoint: string, _took: string): string => `Failed to defragment etcd member[${endpoint}]`,
  watchInputEnded: 'Error reading watch request line: EOF',
  /** Surrounds the command that `check perf` suggests. */
  perfHintQuote: '',
  snapshotSaveUsage: 'snapshot save expects one argument',
  /** The error of an offline defragmentation. `reason` is Go's text of the failed system call. */
  missingDatabase: (_directory: string, path: string, reason: string): ExitError =>
    new ExitError(ExitCode.BadConnection, `cannot open database at ${path} (${reason})`),
}

export type Style = Readonly<typeof defaultStyle>

function style37(hex: boolean): Style {
  return {
    table: boxTable,
    statusColumns: (cells) => [0, 1, 2, 10, 3, 11, 12, 13, 4, 5, 6, 7, 8, 9, 14, 15].map((at) => cells[at]!),
    fieldId: (id) => id.toString(hex ? 16 : 10),
    fieldLeaseId: hex ? hexLease : String,
    showsZeroRevision: false,
    hasExtraFields: false,
    // Keys and values are in base64, so only field names can match.
    txnJson: (json) =>
      json.replaceAll(/"Response\w+":/g, (name) => name.replaceAll(/\B[A-Z]/g, '_$&').toLowerCase()),
    compactedEventsJson: 'null',
    noEndpointsJson: 'null',
    alarmFieldsNeedHeader: false,
    showsSnapshotErrorCode: true,
    statsDatabase: true,
    learnerAdded: 'added as learner to',
    alarmLineEnd: '\n',
    warnsOfRangeDelete: true,
    countsLiveKeys: true,
    missingVersion: '',
    repeatsUsageError: false,
    checksOneArgument: true,
    defragFailure: (endpoint, took) => `Failed to defragment etcd member[${endpoint}]. took ${took}.`,
    watchInputEnded: 'error reading watch request line: EOF',
    perfHintQuote: "'",
    snapshotSaveUsage: 'snapshot save expects one argument <filename>',
    missingDatabase: (directory, path, reason) =>
      new ExitError(
        ExitCode.Error,
        `Failed to defragment etcd data[${directory}] (stat ${path}: ${reason.split(': ').at(-1)})`,
      ),
  }
}

/** The style that the flag or else the variable selects, in both tools. @throws ExitError if it is unknown */
export function styleOf(flags: TextFlags, { env }: Io, hex = false): Style {
  const version = flags.text(outputVersionFlag.name) || (env['ETCDCTL_OUTPUT_VERSION'] ?? '')
  if (version === '') return defaultStyle
  if (version === '3.7') return style37(hex)
  throw badArguments(
    `unknown output version ${quote(version)}: set --output-version or ETCDCTL_OUTPUT_VERSION to 3.7, or leave both unset`,
  )
}
