import type { Socket } from 'node:net'
import { COMPAT_VERSION, OWN_VERSION } from '@etcd-ts/api'
import { importBbolt, openLmdbBackend } from '@etcd-ts/backend'
import {
  type Clock,
  Scheduler,
  type SchedulerOptions,
  SystemDisk,
  systemClock,
  systemRandom,
} from '@etcd-ts/platform'
import {
  MIN_CLUSTER_VERSION,
  RUNTIME_VERSION,
  type ServerConfig,
  isSecure,
  platformName,
} from '../config/index.ts'
import { AuditFile } from '../audit/audit.ts'
import { during } from '../bootstrap/start-failure.ts'
import { Frontend } from './frontend.ts'
import { closeListeners, openListeners, withBoundPorts } from './listeners.ts'
import { watchCertificates } from '../listen/certificate-expiry.ts'
import type { Listener } from '../listen/listener.ts'
import { withSelfSignedCertificates } from '../listen/self-signed.ts'
import { peerTlsOf } from '../listen/tls.ts'
import { TlsSource } from '../listen/tls-source.ts'
import type { Logger } from '../log/index.ts'
import { Member } from '../member/member.ts'
import { createMetrics } from '../metrics/index.ts'
import { HttpPeerTransport } from '../peer/http-peer-transport.ts'
import { systemPeerHttp } from '../peer/system-peer-http.ts'
import { TlsProcesses } from '../relay/tls-processes.ts'

/** What knows all members of a cluster that starts in one process. */
export interface MemberNetwork {
  /** Given a member whose addresses are bound, adds the others to its initial cluster. */
  complete(config: ServerConfig): Promise<ServerConfig>
  /** Called when the member has a log, and is about to join the others. */
  opened(member: Member): void
  /** Called with each connection that the member opens to another, to one of its peer URLs. */
  dialled(socket: Socket, url: string): void
}

/** The program that a member runs in. */
export interface MemberHost {
  readonly logger: Logger
  /** The other members, where they run in this process, too. */
  readonly network?: MemberNetwork | undefined
  /** Default: the system's. */
  readonly clock?: Clock | undefined
  /** Default: the system's, synced unless the configuration says otherwise. It is closed with the member. */
  readonly disk?: SystemDisk | undefined
  /** For tests that slice long work more finely. */
  readonly scheduler?: SchedulerOptions | undefined
  /** Called with each connection of the member, whoever has opened it. */
  readonly connected?: ((socket: Socket) => void) | undefined
  /** Ends the wait for a data folder that is in use. */
  readonly giveUp?: AbortSignal | undefined
  /** Called when the cluster has removed the member: close it, and never start it again. */
  removed(): void
  /** Called when the member cannot go on, and has stopped. */
  fatal(error: unknown): void
}

/** A member with its sockets. */
export interface ServedMember {
  readonly member: Member
  /** Resolves to true once the member answers clients, or to false when it is closed before. */
  readonly ready: Promise<boolean>
  /** The addresses that clients connect to. */
  readonly addresses: readonly string[]
  /** The same as URLs. */
  readonly clientUrls: readonly string[]
  /** Where browsers find the console; undefined where there is none. */
  readonly consoleUrl: string | undefined
  /** Reads the TLS files that have changed. New connections do so themselves; this tells at once whether they are fit. */
  refreshCertificates(): void
  /**
   * Transfers leadership, gives calls a moment to end, and closes sockets and files.
   *
   * @param isSudden the other members are left to find out by themselves, and calls are cut off
   */
  close(isSudden?: boolean): Promise<void>
}

/**
 * Starts a member on this machine's disk, clock and network.
 *
 * @returns the member, as soon as its addresses are bound and its state is restored
 * @throws Error when an address or the data folder cannot be used, or the cluster cannot be joined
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
  const secured = during('tls', () => withSelfSignedCertificates(config, system))
  const source = new TlsSource(disk, logger)
  const tls = during('tls', () => peerTlsOf(secured, source, config.discovery.srvDomain || undefined))
  const processes = startTlsProcesses(secured, logger)
  const listeners = await during('listen', () => openListeners(secured, source, processes)).catch(
    async (error: unknown) => {
      await processes?.close()
      throw error
    },
  )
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
    if (config.auditFile !== '') auditFile = during('audit', () => new AuditFile(config.auditFile, clock))
    const bound = withBoundPorts(config, listeners)
    const complete = (await network?.complete(bound)) ?? bound
    member = await Member.open(complete, {
      ...system,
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
      giveUp: host.giveUp,
      removed: () => host.removed(),
      fatal: (error) => host.fatal(error),
    })
  } catch (error) {
    closeListeners(listeners)
    await processes?.close()
    auditFile?.close()
    await disk.close()
    throw error
  }
  network?.opened(member)
  return serve(member, new Frontend(listeners, member, metrics, source), { disk, source, processes })
}

/** Starts the processes that do the TLS of clients, if there is any for them to do. */
function startTlsProcesses(config: ServerConfig, logger: Logger): TlsProcesses | undefined {
  const urls = [...config.listenClientUrls, ...config.listenClientHttpUrls, ...config.listenMetricsUrls]
  return config.tlsProcesses > 0 && urls.some(isSecure)
    ? new TlsProcesses(config.tlsProcesses, logger)
    : undefined
}

/** What a member holds besides its parts. */
interface Resources {
  readonly disk: SystemDisk
  readonly source: TlsSource
  readonly processes: TlsProcesses | undefined
}

function serve(member: Member, frontend: Frontend, { disk, source, processes }: Resources): ServedMember {
  const { config, logger, clock } = member.parts
  const watching = new AbortController()
  void watchCertificates(source, clock, logger, watching.signal)
  let closing: Promise<void> | undefined
  const run = async (): Promise<boolean> => {
    frontend.servePeers()
    await member.run()
    if (closing !== undefined) return false
    frontend.serveClients()
    return true
  }
  const close = async (isSudden: boolean): Promise<void> => {
    watching.abort()
    try {
      if (isSudden) member.parts.streams.end()
      else await member.endStreams()
      const drained = new AbortController()
      void member.failWithoutQuorum(drained.signal)
      await frontend.closeClients()
      await processes?.close()
      drained.abort()
      await member.stop()
    } finally {
      await frontend.closePeers()
      member.parts.auditFile?.close()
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
