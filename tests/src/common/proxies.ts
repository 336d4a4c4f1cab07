import { spawn } from 'node:child_process'
import {
  OutputLog,
  type Scope,
  type ServerProgram,
  checkLoggedErrors,
  cleanEnvironment,
  freeAfter,
  makeTempDir,
  ourServer,
  reservePort,
} from '@etcd-ts/testkit'

/** Starts `etcd gateway` or `etcd grpc-proxy`, and waits until it accepts clients. */
export async function startProxy(
  scope: Scope,
  program: ServerProgram,
  args: readonly string[],
): Promise<{
  readonly address: string
  readonly pid: number
  readonly log: OutputLog
  readonly stop: () => Promise<void>
}> {
  const address = `127.0.0.1:${await reservePort(scope)}`
  const [command = '', ...words] = program.command
  const all = [...words, ...args, `--listen-addr=${address}`]
  const child = spawn(command, all, {
    stdio: ['ignore', 'pipe', 'pipe'],
    cwd: makeTempDir(scope, 'proxy'),
    env: cleanEnvironment(),
  })
  const log = new OutputLog()
  const ended = new Promise<void>((resolve) => {
    child.once('close', (code) => {
      log.end(`the proxy ended with code ${code}`)
      resolve()
    })
  })
  const stop = (): Promise<void> => {
    child.kill()
    return ended
  }
  freeAfter(scope, async () => {
    await stop()
    checkLoggedErrors('the proxy', log.lines)
  })
  log.follow(child.stdout)
  log.follow(child.stderr)
  await log.waitFor(/ready to proxy client requests|started gRPC proxy/, { timeoutMs: 60_000 })
  return { address, pid: child.pid!, log, stop }
}

/** Starts our gRPC proxy in front of `members`. @returns its address */
export async function startGrpcProxy(
  scope: Scope,
  members: readonly { readonly endpoint: string }[],
  flags: readonly string[] = [],
): Promise<string> {
  const endpoints = `--endpoints=${members.map(({ endpoint }) => endpoint).join()}`
  return (await startProxy(scope, ourServer(), ['grpc-proxy', 'start', endpoints, ...flags])).address
}
