import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { FlagName } from './flag-table.ts'
import { parseServerArguments } from './server-arguments.ts'
import type { ServerConfig } from './server-config.ts'

// Limits and durations for which 0 or a negative value has a special meaning. Where etcd defines one, ours is the
// same.

const noRoute = (): string => {
  throw new Error('could not find default route')
}
const parse = (...args: readonly string[]): ReturnType<typeof parseServerArguments> =>
  parseServerArguments(args, {}, () => '', noRoute)

const v3 = (name: keyof ServerConfig['discovery']['v3']) => (config: ServerConfig) =>
  config.discovery.v3[name]

for (const { flag, value = '0', read, result } of [
  { flag: 'snapshot-count', read: (config) => config.snapshotCount, result: 100_000 },
  { flag: 'snapshot-catchup-entries', read: (config) => config.snapshotCatchupEntries, result: 5_000 },
  { flag: 'auth-token-ttl', read: (config) => config.authTokenTtlSeconds, result: 300 },
  { flag: 'max-snapshots', read: (config) => config.maxSnapshots, result: 0 },
  { flag: 'quota-backend-bytes', read: (config) => config.quotaBackendBytes, result: 2 ** 31 },
  { flag: 'quota-backend-bytes', value: '-1', read: (config) => config.quotaBackendBytes, result: -1 },
  { flag: 'backend-batch-interval', read: (config) => config.backendBatchIntervalMs, result: 100 },
  { flag: 'backend-batch-interval', read: (config) => config.backendCommitIntervalMs, result: 500 },
  {
    flag: 'backend-batch-interval',
    value: '100ms',
    read: (config) => config.backendCommitIntervalMs,
    result: 100,
  },
  {
    flag: 'backend-batch-interval',
    value: '-1s',
    read: (config) => config.backendBatchIntervalMs,
    result: 0,
  },
  { flag: 'backend-batch-limit', read: (config) => config.backendBatchLimit, result: 10_000 },
  { flag: 'compaction-batch-limit', read: (config) => config.compactionBatchLimit, result: 1_000 },
  { flag: 'compaction-sleep-interval', read: (config) => config.compactionSleepIntervalMs, result: 5 },
  {
    flag: 'compaction-sleep-interval',
    value: '-1s',
    read: (config) => config.compactionSleepIntervalMs,
    result: 0,
  },
  { flag: 'max-concurrent-streams', read: (config) => config.maxConcurrentStreams, result: 2 ** 32 - 1 },
  { flag: 'grpc-keepalive-min-time', read: (config) => config.grpcKeepAliveMinTimeMs, result: 0 },
  {
    flag: 'grpc-keepalive-min-time',
    value: '-1s',
    read: (config) => config.grpcKeepAliveMinTimeMs,
    result: 0,
  },
  { flag: 'grpc-keepalive-interval', read: (config) => config.grpcKeepAliveIntervalMs, result: Infinity },
  {
    flag: 'grpc-keepalive-interval',
    value: '-1s',
    read: (config) => config.grpcKeepAliveIntervalMs,
    result: Infinity,
  },
  { flag: 'grpc-keepalive-timeout', read: (config) => config.grpcKeepAliveIntervalMs, result: Infinity },
  {
    flag: 'watch-progress-notify-interval',
    read: (config) => config.watchProgressNotifyIntervalMs,
    result: 600_000,
  },
  {
    flag: 'watch-progress-notify-interval',
    value: '-1s',
    read: (config) => config.watchProgressNotifyIntervalMs,
    result: 600_000,
  },
  {
    flag: 'watch-progress-notify-interval',
    value: '1ns',
    read: (config) => config.watchProgressNotifyIntervalMs,
    result: 100,
  },
  { flag: 'discovery-dial-timeout', value: '-1s', read: v3('dialTimeoutMs'), result: 0 },
  { flag: 'discovery-keepalive-time', value: '-1s', read: v3('keepAliveTimeMs'), result: 0 },
  { flag: 'discovery-keepalive-timeout', read: v3('keepAliveTimeoutMs'), result: 20_000 },
] as readonly { flag: FlagName; value?: string; read: (config: ServerConfig) => unknown; result: number }[]) {
  void test(`--${flag}=${value} means ${result}`, () => {
    const parsed = parse(`--${flag}=${value}`)
    assert.ok(parsed.kind === 'run')
    assert.equal(read(parsed.config), result)
  })
}

void test('notices to watchers that would come too often are told to the log', () => {
  const messages = parse('--watch-progress-notify-interval=1ms').notes.map((note) => note.message)
  assert.ok(messages.includes('adjusting watch progress notify interval to minimum period'))
})

void test('a certificate cannot be made for no time', () => {
  const result = parse('--auto-tls', '--self-signed-cert-validity=0')
  assert.deepEqual(result.notes.at(-1)?.fields, {
    error: 'selfSignedCertValidity is invalid,it should be greater than 0',
  })
  assert.equal(parse('--self-signed-cert-validity=0').kind, 'run')
})
