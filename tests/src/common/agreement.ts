import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Client } from '@etcd-ts/client'
import { diagnose } from '@etcd-ts/client/diagnostics'
import { type ClusterMember, type ClusterProcess, eventually } from '@etcd-ts/testkit'
import { SOON_MS } from './cluster-faults.ts'

const MATCH = 'successfully checked hash on whole cluster'
/** Logged whenever the metric counts a mismatch. Unlike the metric, the log outlasts a restart. */
const MISMATCH = /Detected compaction hash mismatch/

/** Fails on any report that the members of a cluster disagree, from `doctor` or from a leader. */
export class Agreement {
  readonly #cluster: ClusterProcess
  /** Including those that have been removed. */
  readonly #members = new Set<ClusterMember>()
  #runs = 0
  #completeRuns = 0

  constructor(cluster: ClusterProcess) {
    this.#cluster = cluster
  }

  /** How often a leader has compared the compaction hashes of all members. */
  get leaderComparisons(): number {
    return [...this.#members].flatMap(({ server }) => server.log.lines.filter((line) => line.includes(MATCH)))
      .length
  }

  async checkEvery(intervalMs: number, signal: AbortSignal): Promise<void> {
    do await this.#check()
    while (await sleep(intervalMs, true, { signal }).catch(() => false))
  }

  /** Retries until `doctor` has compared all members. */
  async checkAll(): Promise<void> {
    await eventually('doctor to compare all members', SOON_MS, () => this.#check())
  }

  summary(): string {
    return `no disagreement: doctor compared all members in ${this.#completeRuns} of ${this.#runs} runs, and leaders at ${this.leaderComparisons} compactions`
  }

  async #check(): Promise<true | undefined> {
    const { endpoints, members } = this.#cluster
    for (const member of members) this.#members.add(member)
    const files = members[0]!.server.tlsFiles
    const tls = files && {
      ca: readFileSync(files.caFile),
      cert: readFileSync(files.certFile),
      key: readFileSync(files.keyFile),
    }
    const client = Client.create({ endpoints, ...(tls && { tls }) })
    const diagnosis = await diagnose(client).finally(() => client.close())
    assert.equal(
      diagnosis.findings.find(({ kind }) => kind === 'diverged' || kind === 'corrupt'),
      undefined,
    )
    for (const { server } of this.#members) assert.equal(server.log.find(MISMATCH, 0), undefined)
    this.#runs++
    const haveResponded = diagnosis.isListed && diagnosis.members.every(({ facts }) => facts)
    if (!haveResponded || diagnosis.skipped.some(({ kind }) => kind === 'diverged')) return undefined
    this.#completeRuns++
    return true
  }
}
