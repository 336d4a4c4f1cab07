import type { Socket } from 'node:net'
import { COMPAT_VERSION, OWN_VERSION } from '@etcd-ts/api'
import { importBbolt, openLmdbBackend } from '@etcd-ts/backend'
import {
  type Clock,
  Scheduler,
  type SchedulerOptions,
  SystemDisk,
  isDiskFull,
  systemClock,
  systemRandom,
} from '@etcd-ts/platform'
import { MIN_CLUSTER_VERSION, RUNTIME_VERSION, type ServerConfig, platformName } from '../config/index.ts'
import { AuditFile } from '../audit/audit-file.ts'
import { during } from '../bootstrap/start-failure.ts'
import { Frontend } from './frontend.ts'
import { closeListeners, openListeners, withBoundPorts } from './listeners.ts'
import { openMember } from './open-member.ts'
import { loadOptionalBundles } from './optional-bundles.ts'
import { grpcDialer } from './peer-grpc.ts'
import { watchCertificates } from '../listen/certificate-expiry.ts'
import type { Listener } from '../listen/listener.ts'
import { withSelfSignedCertificates } from '../listen/self-signed.ts'
import { peerTlsOf } from '../listen/tls.ts'
import { TlsSource } from '../listen/tls-source.ts'
import type { Logger } from '../log/index.ts'
import type { Member } from '../member/member.ts'
import type { MemberPorts } from '../member/member-ports.ts'
import { createMetrics } from '../metrics/index.ts'
import { HttpPeerTransport } from '../peer/http-peer-transport.ts'
import { systemPeerHttp } from '../peer/system-peer-http.ts'

/** Grace period for in-flight requests at shutdown. A slow leadership transfer uses up at most half of it. */
const DRAIN_MS = 1000

/** Hooks for a cluster whose members all run in one process. */
export interface MemberNetwork {
  /**
   * Called once the member's addresses are bound. Returns its configuration with all members in the initial cluster.
   */
  complete(config: ServerConfig): Promise<ServerConfig>
  /** Called when the member has opened its storage, before it joins the cluster. */
  opened(member: Member): void
  /** Called for each outgoing peer connection, with the URL that was dialled. */
  dialled(socket: Socket, url: string): void
}

/** The process that hosts a member: the `etcd` program or an embedding application. */
export interface MemberHost {
  readonly logger: Logger
  /** Set if the other members run in this process too. */
  readonly network?: MemberNetwork | undefined
  /** Default: the system clock. */
  readonly clock?: Clock | undefined
  /** Default: the system disk, with fsync unless `unsafeNoFsync` is set. Closed with the member. */
  readonly disk?: SystemDisk | undefined
  /** For tests that slice long work more finely. */
  readonly scheduler?: SchedulerOptions | undefined
  /** Called for each incoming and outgoing connection of the member. */
  readonly connected?: ((socket: Socket) => void) | undefined
  /** The corruption that stopped each earlier run of the member in this process. The last is yet to be repaired. */
  readonly repairs?: readonly unknown[]
  /** Aborts the wait for a data directory that another process has locked, for a repair, or for a cluster to join. */
  readonly lockSignal?: AbortSignal | undefined
  /** Called when the member has been removed from the cluster. The host must close it and never restart it. */
  removed(): void
  /** Called after an unrecoverable error has stopped the member. */
  fatal(error: unknown): void
}

export interface ServedMember {
  readonly member: Member
  /** Resolves to true once the member has joined its cluster and serves clients, or to false if it is closed first. */
  readonly ready: Promise<boolean>
  /** The bound client addresses, as `HOST:PORT` or a socket path. */
  readonly addresses: readonly string[]
  readonly clientUrls: readonly string[]
  /** Undefined if the web console is not served. */
  readonly consoleUrl: string | undefined
  /** Reloads changed TLS files. New connections do that anyway, but this logs any problem immediately. */
  refreshCertificates(): void
  /**
   * Transfers leadership, drains in-flight requests, and closes sockets and files.
   *
   * @param isSudden skips the leadership transfer and ends streams abruptly, so peers have to detect the loss
   */
  close(isSudden?: boolean): Promise<void>
}

/**
 * Starts a member on the real disk, clock and network.
 *
 * @returns the member, once its addresses are bound and its state is restored
 * @throws Error if an address or the data directory cannot be used, or the cluster cannot be joined
 */
export async function serveMember(config: ServerConfig, host: MemberHost): Promise<ServedMember> {
  const { logger, network, connected, clock = systemClock } = host
  logger.info('starting an etcd server', {
    'etcd-version': COMPAT_VERSION,
    'etcd-ts-version': OWN_VERSION,
    'runtime-version': RUNTIME_VERSION,
    platform: platformName(),
    name: config.name,
    'data-dir': config.dataDir,
    'listen-client-urls': config.listenClientUrls.map((url) => url.text),
    'advertise-client-urls': config.advertiseClientUrls.map((url) => url.text),
    'listen-peer-urls': config.listenPeerUrls.map((url) => url.text),
    'initial-cluster': config.initialCluster,
    'quota-backend-bytes': config.quotaBackendBytes,
  })
  const disk = host.disk ?? new SystemDisk({ isSynced: !config.unsafeNoFsync })
  const system = { disk, clock, random: systemRandom, logger }
  const metrics = createMetrics({ extensive: config.extensiveMetrics })
  metrics.disk.corruptions.database = Math.max(0, (host.repairs?.length ?? 0) - 1)
  const secured = during('tls', () => withSelfSignedCertificates(config, system))
  const source = new TlsSource(disk, logger)
  const tls = during('tls', () => peerTlsOf(secured, source, config.discovery.srvDomain || undefined))
  const listeners = await during('listen', () => openListeners(secured, source))
  const scheduler = new Scheduler(clock, host.scheduler)
  for (const listener of Object.values(listeners).flat() as Listener[]) {
    listener.onArrived = () => scheduler.expectMore()
    if (connected !== undefined) listener.onAccepted = connected
  }
  const dialled = (socket: Socket, url: string): void => {
    connected?.(socket)
    network?.dialled(socket, url)
  }
  let auditFile: AuditFile | undefined
  let member: Member
  try {
    if (config.auditFile !== '') auditFile = during('audit', () => new AuditFile(config.auditFile, system))
    const bound = withBoundPorts(config, listeners)
    const complete = (await network?.complete(bound)) ?? bound
    const ports: MemberPorts = {
      ...system,
      ...(await loadOptionalBundles(config, system)),
      scheduler,
      metrics,
      auditFile,
      openBackend: openLmdbBackend,
      importBackend: importBbolt,
      peerHttp: systemPeerHttp(tls, clock, dialled),
      openTransport: (options) =>
        new HttpPeerTransport({
          ...options,
          ...system,
          metrics,
          tls,
          dialled,
          electionTimeoutMs: config.electionTimeoutMs,
          serverVersion: COMPAT_VERSION,
          minClusterVersion: MIN_CLUSTER_VERSION,
          advertisePeerUrls: bound.advertisePeerUrls.map((url) => url.text).sort(),
        }),
      lockSignal: host.lockSignal,
      removed: () => host.removed(),
      fatal: (error) => host.fatal(error),
    }
    const connect = grpcDialer(secured, { tls, source, clock, dialled })
    member = await openMember(complete, { ...ports, connect }, listeners, host.repairs?.at(-1))
  } catch (error) {
    closeListeners(listeners)
    await auditFile?.close()
    await disk.close()
    throw error
  }
  network?.opened(member)
  return serve(member, new Frontend(listeners, member, metrics, source), { disk, source })
}

/** Resources that are owned outside the member and released when it closes. */
interface Resources {
  readonly disk: SystemDisk
  readonly source: TlsSource
}

function serve(member: Member, frontend: Frontend, { disk, source }: Resources): ServedMember {
  const { config, logger, clock } = member.parts
  const watching = new AbortController()
  void watchCertificates(source, clock, logger, watching.signal)
  let closing: Promise<void> | undefined
  const serveStranded = (): void => {
    if (closing === undefined) frontend.serveStranded()
  }
  const run = async (): Promise<boolean> => {
    frontend.servePeers()
    try {
      await member.run(serveStranded)
    } catch (error) {
      // Closing ends the wait for room with the disk's error.
      if (closing === undefined || !isDiskFull(error)) throw error
    }
    if (closing !== undefined) return false
    frontend.serveClients()
    frontend.logReady()
    return true
  }
  const close = async (isSudden: boolean): Promise<void> => {
    watching.abort()
    const startedMs = clock.monotonicMs()
    try {
      if (isSudden) member.parts.streams.end()
      else await member.endStreams()
      const drained = new AbortController()
      void member.failWithoutQuorum(drained.signal)
      await frontend.closeClients(Math.max(DRAIN_MS / 2, startedMs + DRAIN_MS - clock.monotonicMs()))
      drained.abort()
      await Promise.all([member.stop(), member.parts.tracing?.close()])
    } finally {
      await frontend.closePeers()
      await member.parts.auditFile?.close()
      await disk.close()
    }
    logger.info('closed etcd server', { name: config.name })
  }
  const { addresses, clientUrls, consoleUrl } = frontend
  return {
    member,
    ready: run(),
    addresses,
    clientUrls,
    consoleUrl,
    refreshCertificates: () => source.refresh(),
    close: (isSudden = false) => (closing ??= close(isSudden)),
  }
}
