import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterProcess,
  GrpcClient,
  HistoryError,
  type Scope,
  ServerProcess,
  eventually,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { runTool, runWell } from '../ctl/run-tool.ts'
import { RunningCtl } from '../ctl/running-ctl.ts'
import { tlsFiles } from './cluster.ts'
import type { History } from './history.ts'
import { readAllKeys } from './run.ts'

/** The backup goes on after these, although it has lost changes or a snapshot, or has saved a wrong one. */
const LOSSES =
  /.*(compacted before they could be saved|restored or replaced|but the member has|expected sha256|missing hash|corrupt).*/

/** A continuous backup of the cluster: `etcdctl snapshot save --every`. */
export class Backup {
  readonly directory: string
  readonly process: RunningCtl
  readonly #scope: Scope

  constructor(scope: Scope, cluster: ClusterProcess) {
    this.#scope = scope
    this.directory = makeTempDir(scope, 'backup')
    this.process = new RunningCtl(scope, ourCtlCommand(), [
      `--endpoints=${cluster.members.map(({ server }) => server.clientUrl).join(',')}`,
      `--cacert=${tlsFiles.caFile}`,
      `--cert=${tlsFiles.certFile}`,
      `--key=${tlsFiles.keyFile}`,
      'snapshot',
      'save',
      '--every=1m',
      '--keep=2m',
      this.directory,
    ])
  }

  /** @throws if the process has exited or has reported a loss */
  check(): void {
    const { running, stderr } = this.process
    if (!running) throw new Error(`the backup has exited:\n${stderr.slice(-2_000)}`)
    const loss = LOSSES.exec(stderr)
    if (loss !== null) throw new HistoryError(`the backup logged: ${loss[0]}`)
  }

  /** Restores a revision, starts a member on it, and checks all of its keys against the history. */
  async checkRestore(history: History, revision: number): Promise<void> {
    await eventually(`revision ${revision} in the backup`, SOON_MS, async () => {
      this.check()
      const { code, stdout } = await runTool(
        ourUtlCommand(),
        'snapshot',
        'status',
        this.directory,
        '-w',
        'json',
      )
      return (code === 0 && (JSON.parse(stdout) as { revision: number }).revision >= revision) || undefined
    })
    // As after a disaster, the backup gets no chance to finish its files.
    await this.process.end('SIGKILL')

    const dataDir = join(makeTempDir(this.#scope, 'restored'), 'data')
    const server = await ServerProcess.create(this.#scope, { name: 'default', dataDir, tls: tlsFiles })
    await runWell(
      ourUtlCommand(),
      'snapshot',
      'restore',
      '--bump-revision=0',
      this.directory,
      `--rev=${revision}`,
      `--data-dir=${dataDir}`,
      `--initial-cluster=default=${server.peerUrl}`,
      `--initial-advertise-peer-urls=${server.peerUrl}`,
    )
    await server.start()
    const client = new GrpcClient(server.endpoint, tlsFiles)
    freeAfter(this.#scope, () => client.close())
    // At that revision, because restored leases may expire meanwhile.
    const kvs = await readAllKeys((request) => client.call(etcdserverpb.KVService.Range, request), revision)
    history.listed({ prefix: '/', floor: revision, revision, kvs })
  }
}
