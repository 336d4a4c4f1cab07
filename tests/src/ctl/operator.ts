/** Runs `etcdctl doctor` and its commands, as an operator would. */
import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { shellWord } from '@etcd-ts/api'
import { eventually, ourCtlCommand } from '@etcd-ts/testkit'
import { runTool, runWell } from './run-tool.ts'

export const WAIT_MS = 120_000
export const PATIENT = ['--dial-timeout=60s', '--command-timeout=60s']
/** A busy machine must cause neither slow syncs nor elections. */
export const CALM = [
  '--unsafe-no-fsync',
  '--election-timeout=50000',
  '--strict-reconfig-check=false',
  '--bcrypt-cost=4',
]
const EXIT_CODES = { healthy: 0, warning: 6, critical: 7, unknown: 2 }

interface Finding {
  readonly kind: string
  readonly members: readonly { readonly id: string; readonly name: string }[]
  readonly remedies: readonly { readonly purpose: string; readonly command: string }[]
  readonly [figure: string]: unknown
}

export interface Output {
  readonly verdict: keyof typeof EXIT_CODES
  readonly findings: readonly Finding[]
  readonly notChecked: readonly string[]
  readonly sites?: readonly { readonly name: string; readonly cost: string }[]
}

/** Runs etcdctl with one set of flags and variables. */
export class Operator {
  readonly #command: readonly string[]
  readonly #variables: readonly string[]

  constructor(flags: readonly string[], variables: readonly string[] = []) {
    this.#variables = ['env', ...variables]
    this.#command = [...this.#variables, ...ourCtlCommand(), ...flags]
  }

  run(...args: string[]): ReturnType<typeof runTool> {
    return runTool(this.#command, ...args)
  }

  async doctor(...flags: string[]): Promise<Output> {
    const { code, stdout, stderr } = await this.run('doctor', '-w', 'json', ...flags)
    assert.equal(stderr, '')
    const output = JSON.parse(stdout) as Output
    assert.equal(code, EXIT_CODES[output.verdict])
    return output
  }

  async isHealthy(): Promise<Output> {
    const output = await this.doctor(...PATIENT)
    assert.deepEqual([output.findings, output.verdict], [[], 'healthy'])
    return output
  }

  /** Waits until the findings are exactly these, each written as its kind followed by its members. */
  async finds(expected: readonly string[], before?: () => Promise<unknown>): Promise<Output> {
    let output: Output | undefined
    return eventually(`the findings [${expected.join(', ')}]`, WAIT_MS, async () => {
      await before?.()
      output = await this.doctor()
      const found = output.findings.map(({ kind, members }) =>
        [kind, ...members.map(({ id, name }) => name || id).sort()].join(' '),
      )
      return output.verdict !== 'unknown' && isDeepStrictEqual(found, expected) ? output : undefined
    }).catch((cause: unknown) => {
      throw new Error(`doctor printed ${JSON.stringify(output)}`, { cause })
    })
  }

  /** Runs the commands of the first finding in a shell. */
  async pastes({ findings: [finding] }: Output, purposes: readonly string[]): Promise<void> {
    assert.deepEqual(
      finding?.remedies.map(({ purpose }) => purpose),
      purposes,
    )
    const etcdctl = `${ourCtlCommand().map(shellWord).join(' ')} --dial-timeout=60s `
    for (const { command } of finding.remedies)
      await runWell([...this.#variables, 'sh', '-c', command.replace('etcdctl ', etcdctl)])
  }
}
