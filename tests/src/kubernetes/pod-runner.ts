// A stand-in for the scheduler, the kubelet, DNS and storage. It runs the pods of the default namespace, each on its own host.
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ManualScope, type Scope, freeAfter, makeTempDir, trace } from '@etcd-ts/testkit'
import { type Host, type HostProgram, makeHosts } from '../deployment/three-hosts.ts'
import type { ApiServer } from './api-server.ts'
import { type Mount, startContainer } from './container.ts'

export const CORE = '/api/v1/namespaces/default'
const DOMAIN = 'default.svc.cluster.local'
const POLL_MS = 400
const RESTART_MS = 5000
const PODS_MAX = 9
const PROBES = ['startupProbe', 'livenessProbe', 'readinessProbe'] as const

type Strings = Record<string, string>
type KeyRef = { name: string; key: string; optional?: boolean }
type Variable = {
  name: string
  value?: string
  valueFrom?: { secretKeyRef?: KeyRef; configMapKeyRef?: KeyRef }
}
type Volume = {
  name: string
  secret?: { secretName: string; optional?: boolean }
  persistentVolumeClaim?: { claimName: string }
}

export interface Resource<Spec = unknown> {
  metadata: { name: string; uid: string; labels?: Strings; deletionTimestamp?: string }
  spec: Spec
  data: Strings
}

interface Container extends Record<(typeof PROBES)[number], { httpGet: { path: string; port: string } }> {
  command: string[]
  env?: Variable[]
  ports: { name: string; containerPort: number }[]
  volumeMounts: { name: string; mountPath: string; readOnly?: boolean }[]
}

type Service = Resource<{ clusterIP: string; selector?: Strings; publishNotReadyAddresses?: boolean }>
type Pod = Resource<{
  subdomain?: string
  restartPolicy: string
  securityContext: { runAsUser: number; runAsGroup: number }
  initContainers?: Container[]
  containers: [Container]
  volumes: Volume[]
}>

interface Running {
  readonly pod: Pod
  readonly host: Host
  isReady: boolean
  isDeleted: boolean
  program?: HostProgram
}

export class PodRunner {
  readonly #containers = new ManualScope()
  readonly #api: ApiServer
  readonly #directory: string
  /** Used in rotation, so that a replaced pod has another address. */
  readonly #freeHosts: Host[]
  readonly #running = new Set<Running>()
  #isStopped = false

  constructor(scope: Scope, api: ApiServer) {
    this.#api = api
    this.#directory = makeTempDir(scope, 'pods')
    this.#freeHosts = makeHosts(
      scope,
      Array.from({ length: PODS_MAX }, (_, i) => `pod${i}`),
    )
    writeFileSync(join(this.#directory, 'hosts'), '')
    freeAfter(scope, () => this.#containers.end())
    const loop = this.#poll()
    freeAfter(scope, async () => {
      this.#isStopped = true
      await loop
    })
  }

  /** Like `kubectl exec`. @returns the output. @throws Error unless the exit code is 0 */
  async exec(name: string, ...command: string[]): Promise<string> {
    const running = [...this.#running].find(({ pod }) => pod.metadata.name === name)!
    const program = await this.#start(running, { ...running.pod.spec.containers[0], command })
    const code = await program.exitCode()
    const output = program.log.lines.join('\n')
    if (code !== 0) throw new Error(output)
    return output
  }

  /** Like `kubectl logs`. */
  logs(name: string): string {
    return (
      [...this.#running].find(({ pod }) => pod.metadata.name === name)?.program?.log.lines.join('\n') ?? ''
    )
  }

  async claimDirectory(name: string): Promise<string> {
    return this.#makeVolume((await this.#get(`persistentvolumeclaims/${name}`)).metadata.uid)
  }

  #get<T = Resource>(path: string): Promise<T> {
    return this.#api.json('GET', `${CORE}/${path}`)
  }

  async #dataOf(kind: string, name: string, isOptional = false): Promise<Strings> {
    const found = (await this.#get<{ items: Resource[] }>(kind)).items.find(
      ({ metadata }) => metadata.name === name,
    )
    if (found === undefined && !isOptional)
      throw new Error(`a pod needs ${kind}/${name}, which does not exist`)
    return found?.data ?? {}
  }

  async #poll(): Promise<void> {
    const lives = new Map<string, Promise<void>>()
    for (; !this.#isStopped; await sleep(POLL_MS)) {
      const { items } = await this.#get<{ items: Pod[] }>('pods')
      const wanted = items.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
      for (const each of this.#running)
        each.isDeleted = !wanted.some(({ metadata }) => metadata.uid === each.pod.metadata.uid)
      for (const pod of wanted)
        if (!lives.has(pod.metadata.uid) && (await this.#hasClaims(pod)))
          lives.set(pod.metadata.uid, this.#run(pod))
      await this.#publishNames()
    }
    for (const each of this.#running) each.isDeleted = true
    await Promise.all(lives.values())
  }

  async #hasClaims({ spec }: Pod): Promise<boolean> {
    const { items } = await this.#get<{ items: Resource[] }>('persistentvolumeclaims')
    const names = items.flatMap(({ metadata }) => (metadata.deletionTimestamp ? [] : metadata.name))
    return spec.volumes.every(({ persistentVolumeClaim: claim }) => !claim || names.includes(claim.claimName))
  }

  /** The name of a Service leads to its newest pod, which is the first to leave. */
  async #publishNames(): Promise<void> {
    const lines = (await this.#get<{ items: Service[] }>('services')).items.flatMap(
      ({ metadata: { name }, spec }) => {
        const selects = ({ metadata }: Pod) =>
          spec.selector &&
          Object.entries(spec.selector).every(([key, value]) => metadata.labels?.[key] === value)
        const pods = [...this.#running].filter(
          ({ pod, isReady }) => selects(pod) && (isReady || spec.publishNotReadyAddresses),
        )
        if (spec.clusterIP !== 'None')
          return pods.slice(-1).map(({ host }) => `${host.address} ${name}.${DOMAIN}\n`)
        return pods
          .filter(({ pod }) => pod.spec.subdomain === name)
          .map(({ pod, host }) => `${host.address} ${pod.metadata.name}.${name}.${DOMAIN}\n`)
      },
    )
    // In place, because the file is mounted, and without truncating it under a reader.
    writeFileSync(join(this.#directory, 'hosts'), lines.join('').padEnd(2048, '\n'), { flag: 'r+' })
  }

  async #run(pod: Pod): Promise<void> {
    const {
      metadata: { name },
      spec,
    } = pod
    const running = { pod, host: this.#freeHosts.shift()!, isReady: false, isDeleted: false }
    this.#running.add(running)
    await this.#api.send('POST', `${CORE}/pods/${name}/binding`, {
      metadata: { name },
      target: { name: 'node' },
    })
    await this.#report(running, 'Running')
    if (spec.restartPolicy === 'Always') {
      while (!running.isDeleted) {
        await this.#supervise(running, spec.containers[0])
        for (let ms = 0; ms < RESTART_MS && !running.isDeleted; ms += POLL_MS) await sleep(POLL_MS)
      }
      await this.#api.send('DELETE', `${CORE}/pods/${name}?gracePeriodSeconds=0`)
    } else {
      let isOk = true
      for (const each of [...(spec.initContainers ?? []), ...spec.containers])
        isOk &&= await this.#supervise(running, each)
      await this.#report(running, isOk ? 'Succeeded' : 'Failed')
    }
    this.#running.delete(running)
    this.#freeHosts.push(running.host)
  }

  /** Runs and probes a container until it exits or its pod is deleted. @returns whether it exited with 0 */
  async #supervise(running: Running, container: Container): Promise<boolean> {
    const program = await this.#start(running, container)
    running.program = program
    const exit = program.exitCode()
    while (
      !running.isDeleted &&
      (await Promise.race([exit, sleep(running.isReady ? 1000 : POLL_MS)])) === undefined
    ) {
      const isReady = container.readinessProbe !== undefined && (await passesProbes(running.host, container))
      if (isReady !== running.isReady) await this.#report(running, 'Running', isReady)
    }
    await this.#report(running, 'Running')
    await program.kill('SIGTERM')
    trace?.(
      `${running.pod.metadata.name} exited with ${await exit}:\n${program.log.lines.slice(-5).join('\n')}`,
    )
    return (await exit) === 0
  }

  async #report(running: Running, phase: string, isReady = false): Promise<void> {
    running.isReady = isReady
    const { name, uid } = running.pod.metadata
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date() }]
    await this.#api.send('PATCH', `${CORE}/pods/${name}/status`, {
      metadata: { uid },
      status: { phase, conditions },
    })
  }

  async #start({ pod, host }: Running, container: Container): Promise<HostProgram> {
    const env = new Map<string, string>()
    const expand = (text: string) => text.replace(/\$\((\w+)\)/g, (all, name: string) => env.get(name) ?? all)
    for (const { name, value = '', valueFrom } of container.env ?? [])
      env.set(name, valueFrom ? await this.#valueOf(pod, valueFrom) : expand(value))
    const mounts: Mount[] = [{ source: join(this.#directory, 'hosts'), target: '/etc/hosts' }]
    for (const { name, mountPath, readOnly } of container.volumeMounts) {
      const source = await this.#directoryOf(
        pod,
        pod.spec.volumes.find((volume) => volume.name === name)!,
      )
      mounts.push({ source, target: mountPath, isWritable: !readOnly })
    }
    const { runAsUser, runAsGroup } = pod.spec.securityContext
    return startContainer(this.#containers, host, {
      command: container.command.map(expand),
      env,
      mounts,
      user: `${runAsUser}:${runAsGroup}`,
    })
  }

  async #valueOf(
    pod: Pod,
    { secretKeyRef: secret, configMapKeyRef: map }: NonNullable<Variable['valueFrom']>,
  ): Promise<string> {
    if (secret) return atob((await this.#dataOf('secrets', secret.name, secret.optional))[secret.key] ?? '')
    return map
      ? ((await this.#dataOf('configmaps', map.name, map.optional))[map.key] ?? '')
      : pod.metadata.name
  }

  async #directoryOf(pod: Pod, { name, secret, persistentVolumeClaim: claim }: Volume): Promise<string> {
    if (claim) return this.claimDirectory(claim.claimName)
    const directory = this.#makeVolume(secret ? crypto.randomUUID() : `${pod.metadata.uid}-${name}`)
    const files = secret ? await this.#dataOf('secrets', secret.secretName, secret.optional) : {}
    for (const [file, content] of Object.entries(files))
      writeFileSync(join(directory, file), content, 'base64')
    return directory
  }

  #makeVolume(name: string): string {
    const path = join(this.#directory, name)
    mkdirSync(path, { recursive: true })
    chmodSync(path, 0o777)
    return path
  }
}

async function passesProbes(host: Host, container: Container): Promise<boolean> {
  const urls = PROBES.map((probe) => {
    const { path, port } = container[probe].httpGet
    return `http://${host.address}:${container.ports.find(({ name }) => name === port)!.containerPort}${path}`
  })
  return (
    (
      await host.run('/usr/bin', [
        'curl',
        '--noproxy',
        '*',
        '--fail',
        '--fail-early',
        '--max-time',
        '5',
        ...urls,
      ])
    ).code === 0
  )
}
