// Compares Node clients, in alternating rounds against the same server.
import { execFileSync } from 'node:child_process'
import { loadavg } from 'node:os'
import { fileURLToPath } from 'node:url'

const KINDS = ['etcd-ts', 'etcd3', '@grpc/grpc-js']

const median = (numbers) => numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)]

/** Runs a script of this directory. @returns its output, parsed as JSON */
function ask(program, ...args) {
  const path = fileURLToPath(new URL(program, import.meta.url))
  const command = ['--expose-gc', path, ...args.map(String)]
  return JSON.parse(execFileSync(process.execPath, command, { encoding: 'utf8' }))
}

/**
 * @returns `calls`: by call and kind of client, the medians of all rounds: `rate` in calls a second, `cpuUsPerCall` of the client;
 * `memory`: by kind of client, the bytes for many watches and a live map; `load`: how busy the machine was before
 */
export function measureClients(server, { rounds, seconds }) {
  const load = loadavg()[0]
  const runs = Object.fromEntries(KINDS.map((kind) => [kind, []]))
  for (let round = 1; round <= rounds; round++) {
    for (const kind of KINDS) {
      process.stderr.write(`client ${kind}, round ${round} ...\n`)
      runs[kind].push(ask('./client-load.mjs', kind, server.port, seconds))
    }
  }
  const medianOf = (kind, call, field) => median(runs[kind].map((run) => run[call][field]))
  const calls = ['get', 'put'].map((call) => ({
    call,
    results: Object.fromEntries(
      KINDS.map((kind) => [
        kind,
        { rate: medianOf(kind, call, 'rate'), cpuUsPerCall: medianOf(kind, call, 'cpuUsPerCall') },
      ]),
    ),
  }))
  // The third has no watches of its own, only streams.
  const memory = Object.fromEntries(
    KINDS.slice(0, 2).map((kind) => [kind, ask('./client-memory.mjs', kind, server.port)]),
  )
  return { load, calls, memory }
}
