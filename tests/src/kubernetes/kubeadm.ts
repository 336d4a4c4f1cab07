// The certificates and the etcd manifest of a control plane node, as kubeadm writes them. Nothing outside a temporary directory
// changes, and root is not needed.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Scope, type TlsFiles, findProgram, makeTempDir } from '@etcd-ts/testkit'

export interface ControlPlane {
  /** The counterpart of /etc/kubernetes/pki. */
  readonly pki: string
  /** The certificate that kubeadm issues for etcdctl. */
  readonly etcdClient: TlsFiles
  /** The flags in etcd's static pod, except those with a member's name, directory and addresses. */
  readonly etcdFlags: readonly string[]
  /** The paths of that pod's probes. */
  readonly probes: readonly string[]
}

const PER_MEMBER = /^--(name|data-dir|initial-cluster|[\w-]+-urls)=/
const HOW_TO_INSTALL =
  'is not on PATH. Run `micromamba create -p DIRECTORY -c conda-forge kubernetes-server`, and add DIRECTORY/bin to PATH'

export function generateControlPlane(scope: Scope): ControlPlane {
  for (const name of ['kube-apiserver', 'kubeadm']) assert.ok(findProgram(name), `${name} ${HOW_TO_INSTALL}`)
  const directory = makeTempDir(scope, 'kubeadm')
  const pki = join(directory, 'pki')
  const kubeadm = (...words: readonly string[]): string =>
    execFileSync('kubeadm', words, {
      encoding: 'utf8',
      env: { PATH: process.env['PATH'], KUBEADM_INIT_DRYRUN_DIR: join(directory, 'dry-run') },
    })

  // Without the version, the socket and the address, kubeadm would look for them on the internet and on this host.
  const documents = [
    {
      kind: 'InitConfiguration',
      nodeRegistration: { name: 'node', criSocket: `unix://${directory}/none.sock` },
      localAPIEndpoint: { advertiseAddress: '192.0.2.1' }, // only written to files: kubeadm does not take a loopback address
    },
    {
      kind: 'ClusterConfiguration',
      kubernetesVersion: /v[\d.]+/.exec(kubeadm('version', '--output=short'))![0],
      certificatesDir: pki,
      apiServer: { certSANs: ['127.0.0.1'] },
    },
  ]
  const config = join(directory, 'kubeadm.yaml')
  const texts = documents.map((each) => JSON.stringify({ apiVersion: 'kubeadm.k8s.io/v1beta4', ...each }))
  writeFileSync(config, texts.join('\n---\n'))
  kubeadm('init', 'phase', 'certs', 'all', `--config=${config}`)
  const manifest = kubeadm('init', 'phase', 'etcd', 'local', `--config=${config}`, '--dry-run')

  const all = (pattern: RegExp): string[] => [...manifest.matchAll(pattern)].map((match) => match[1]!)
  const etcdFlags = all(/^\s*- (--.*)$/gm).filter((flag) => !PER_MEMBER.test(flag))
  const probes = [...new Set(all(/httpGet:\s+host: \S+\s+path: (\S+)/g))]
  assert.ok(etcdFlags.includes('--peer-client-cert-auth=true') && probes.length > 0, manifest)
  const etcdClient = {
    caFile: join(pki, 'etcd', 'ca.crt'),
    certFile: join(pki, 'etcd', 'healthcheck-client.crt'),
    keyFile: join(pki, 'etcd', 'healthcheck-client.key'),
  }
  return { pki, etcdClient, etcdFlags, probes }
}
