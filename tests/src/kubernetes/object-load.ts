// Creates, updates, deletes, lists and watches the objects of one resource through the API server, and checks that they agree.
import assert from 'node:assert/strict'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '@etcd-ts/testkit'
import { type ApiServer, WAIT_MS } from './api-server.ts'

type ChangeType = 'ADDED' | 'MODIFIED' | 'DELETED'

interface Metadata {
  readonly name: string
  readonly resourceVersion: string
  /** `step` counts the updates of an object. */
  readonly labels: { readonly step: string }
}

interface List {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string }
  readonly items: readonly { readonly metadata: Metadata }[]
}

const WRITERS = 2
const UPDATES_PER_OBJECT = 2
const PAGE_SIZE = 20
const PAUSE_AFTER_FAILURE_MS = 100

/** Identifies a change, because no name is used twice. */
const changeOf = (type: ChangeType, { name, labels }: Pick<Metadata, 'name' | 'labels'>): string =>
  `${type} ${name} at step ${labels.step}`

export type Resource = 'configmaps' | 'secrets'
const pathOf = (resource: Resource): string => `/api/v1/namespaces/default/${resource}`

/** The metadata of all objects by name, read in pages. */
export async function listObjects(server: ApiServer, resource: Resource): Promise<Map<string, Metadata>> {
  const objects = new Map<string, Metadata>()
  let next: string | undefined = ''
  while (next !== undefined) {
    const { status, body } = await server.send(
      'GET',
      `${pathOf(resource)}?limit=${PAGE_SIZE}&continue=${next}`,
    )
    assert.equal(status, 200, body)
    const page = JSON.parse(body) as List
    for (const { metadata } of page.items) objects.set(metadata.name, metadata)
    next = page.metadata.continue
  }
  return objects
}

export class ObjectLoad {
  readonly resource: Resource
  /** The acknowledged changes with their resource versions. The response to a deletion has none. */
  readonly acknowledged = new Map<string, string | undefined>()
  /** The changes whose requests failed. They may have been made, or may still be. */
  readonly uncertain = new Set<string>()
  readonly #server: ApiServer
  readonly #path: string
  readonly #events: { readonly type: ChangeType; readonly metadata: Metadata }[] = []
  readonly #writers: Promise<void>[]
  #named = 0
  #isWriting = true
  #failure: unknown

  /** Starts the load. The resource must have no objects yet. */
  constructor(server: ApiServer, resource: Resource) {
    this.resource = resource
    this.#server = server
    this.#path = pathOf(resource)
    const fail = (error: unknown): void => void (this.#failure ??= error)
    const listed = server.send('GET', this.#path).then(({ body }) => JSON.parse(body) as List)
    // The watch ends with an error when the API server is killed, after the last check.
    listed.then(({ metadata }) => this.#watch(metadata.resourceVersion)).catch(fail)
    this.#writers = Array.from({ length: WRITERS }, () => listed.then(() => this.#write()).catch(fail))
  }

  /** Waits until `writes` more writes have been acknowledged. */
  async progress(writes: number): Promise<void> {
    const target = this.acknowledged.size + writes
    await this.#until(`${writes} writes of ${this.resource}`, () => this.acknowledged.size >= target)
  }

  /**
   * Stops writing, and asserts that the watch has delivered every acknowledged change once and in order, and nothing that was not
   * requested, and that its events add up to the stored objects.
   */
  async stopAndCheck(): Promise<void> {
    this.#isWriting = false
    await Promise.all(this.#writers)
    const last = await this.#change('ADDED', { name: 'last', labels: { step: '0' } })
    assert.ok(last !== undefined, 'the last write failed')
    await this.#until('the last event', () => this.#events.at(-1)?.metadata.name === 'last')

    const missing = new Map(this.acknowledged)
    let revision = 0
    for (const { type, metadata } of this.#events) {
      const change = changeOf(type, metadata)
      const { resourceVersion } = metadata
      assert.ok(Number(resourceVersion) > revision, `${change} is repeated or out of order`)
      revision = Number(resourceVersion)
      assert.equal(resourceVersion, missing.get(change) ?? resourceVersion, change)
      assert.ok(missing.delete(change) || this.uncertain.has(change), `${change} was not requested`)
    }
    assert.deepEqual([...missing.keys()], [], 'acknowledged changes without an event')
    assert.deepEqual(await listObjects(this.#server, this.resource), this.objectsAt(revision))
  }

  /** The objects at a revision of etcd, according to the watch. */
  objectsAt(revision: number): Map<string, Metadata> {
    const objects = new Map<string, Metadata>()
    for (const { type, metadata } of this.#events) {
      if (Number(metadata.resourceVersion) > revision) break
      if (type === 'DELETED') objects.delete(metadata.name)
      else objects.set(metadata.name, metadata)
    }
    return objects
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    await eventually(what, WAIT_MS, async () => {
      if (this.#failure !== undefined) throw this.#failure
      return isDone() || undefined
    })
  }

  /** Takes one object after another through its life, and keeps every second one. An object is abandoned when a request fails. */
  async #write(): Promise<void> {
    while (this.#isWriting) {
      const number = this.#named++
      let object = await this.#change('ADDED', { name: `object-${number}`, labels: { step: '0' } })
      for (let step = 1; step <= UPDATES_PER_OBJECT && object !== undefined; step++) {
        object = await this.#change('MODIFIED', { ...object, labels: { step: `${step}` } })
      }
      if (object === undefined) await sleep(PAUSE_AFTER_FAILURE_MS)
      else if (number % 2 === 0) await this.#assertListed(object)
      else await this.#change('DELETED', object)
    }
  }

  /** @returns the stored metadata, or undefined for a deletion or a failure */
  async #change(
    type: ChangeType,
    metadata: Pick<Metadata, 'name' | 'labels'>,
  ): Promise<Metadata | undefined> {
    const own = `${this.#path}/${metadata.name}`
    const object = { metadata, data: { payload: 'data'.repeat(250) } }
    const { status, body } = await (type === 'ADDED'
      ? this.#server.send('POST', this.#path, object)
      : type === 'MODIFIED'
        ? this.#server.send('PUT', own, object)
        : this.#server.send('DELETE', own))
    const change = changeOf(type, metadata)
    if (status === 429 || status >= 500) {
      this.uncertain.add(change)
      return undefined
    }
    // Each object has one writer, so a conflict or a missing object means that a write was lost or made twice.
    assert.ok(status < 300, `${change}: ${body}`)
    const stored = type === 'DELETED' ? undefined : (JSON.parse(body) as { metadata: Metadata }).metadata
    this.acknowledged.set(change, stored?.resourceVersion)
    return stored
  }

  /** A consistent list. The cache can serve one only after etcd has responded to a progress request on the cache's watch. */
  async #assertListed(object: Metadata): Promise<void> {
    const path = `${this.#path}?fieldSelector=metadata.name=${object.name}`
    const { status, body } = await this.#server.send('GET', path)
    if (status === 429 || status >= 500) return
    assert.equal(status, 200, body)
    assert.deepEqual((JSON.parse(body) as List).items[0]?.metadata, object)
  }

  /** Resumes after the last event whenever the API server ends the watch. It never lists again, which would hide a lost event. */
  async #watch(from: string): Promise<never> {
    for (;;) {
      const after = this.#events.at(-1)?.metadata.resourceVersion ?? from
      const response = await this.#server.open('GET', `${this.#path}?watch=true&resourceVersion=${after}`)
      for await (const line of createInterface({ input: response })) {
        const { type, object } = JSON.parse(line) as {
          type?: ChangeType | 'ERROR'
          object?: { metadata: Metadata; code?: number }
        }
        assert.notEqual(object?.code, 410, `the watch of ${this.resource} cannot resume: ${line}`)
        if (type !== undefined && type !== 'ERROR') this.#events.push({ type, metadata: object!.metadata })
      }
      await sleep(PAUSE_AFTER_FAILURE_MS)
    }
  }
}
