/**
 * Keys of etcd's configuration file that none of its flags sets. Most are exported fields of its Go structures, which
 * its decoder reads under their own names. Those that are not listed here are ignored like any unknown key.
 */
import type { FlagName } from './flag-table.ts'

/** The flags that such keys set. */
export const aliasKeys: Readonly<Record<string, FlagName>> = {
  'ClientTLSInfo.AllowedCN': 'client-cert-allowed-cn',
  'ClientTLSInfo.AllowedHostname': 'client-cert-allowed-hostname',
  'PeerTLSInfo.AllowedCN': 'peer-cert-allowed-cn',
  'PeerTLSInfo.AllowedHostname': 'peer-cert-allowed-hostname',
  SnapshotCatchUpEntries: 'snapshot-catchup-entries',
}

/** Keys that can restrict access in etcd, and so must not be ignored, with the keys to use instead. */
export const refusedKeys: Readonly<Record<string, string>> = {
  'ClientTLSInfo.CipherSuites': 'cipher-suites',
  'PeerTLSInfo.CipherSuites': 'cipher-suites',
  'PeerTLSInfo.ServerName': 'peer-transport-security.allowed-hostname',
  'discovery-config.client.secure.server-name': 'discovery-config.client.endpoints',
  LCUrls: 'listen-client-urls',
  LPUrls: 'listen-peer-urls',
  ListenClientUrls: 'listen-client-urls',
  ListenClientHttpUrls: 'listen-client-http-urls',
  ListenPeerUrls: 'listen-peer-urls',
}
