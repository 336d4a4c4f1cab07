import { ApiError } from '@etcd-ts/api'
import { type V2Event, type V2Watcher, eventText } from '@etcd-ts/v2store'
import type { Admitted } from '../../state-machine/auth/rechecks.ts'
import { writeChunk } from '../http/chunks.ts'
import type { HttpResponse } from '../http/messages.ts'
import { cancelOnHalfClose } from '../http/responses.ts'
import { rejectsRequests } from '../condition.ts'
import { setStoreHeaders } from './responses.ts'
import { KEYS_ROOT, type KeysRequest } from './keys-request.ts'
import type { V2Check, V2Parts } from './v2-parts.ts'
import { V2Reader } from './v2-reader.ts'

/**
 * An event-loop iteration writes to this many steps' worth of clients. The system calls happen later, where the scheduler cannot
 * measure them, so time would not bound them.
 */
const WRITE_STEPS_MAX = 4

/** A client that waits for events of a key, and the response that carries them. */
interface KeyWatch extends Admitted {
  readonly watcher: V2Watcher
  readonly response: HttpResponse
  readonly reader: V2Reader
  readonly check: V2Check
  /** Until the recheck, each write is checked. If that fails, the events wait: later entries may restore the permission. */
  admission: 'unconfirmed' | 'inDoubt' | 'confirmed' | 'denied'
}

/**
 * Serves v2 watch requests. Each gets its headers immediately, then one event, or one line per event with `stream`.
 *
 * Events are written after the change that caused them, and encoded once for all clients in a batch. The events of a
 * slow client stay in its watcher, whose buffer is bounded: on overflow the watch ends.
 */
export class KeyWatches {
  readonly #parts: V2Parts
  readonly #ready = new Set<KeyWatch>()
  #isScheduled = false

  constructor(parts: V2Parts) {
    this.#parts = parts
  }

  /** @throws V2Error if the history no longer includes the requested index */
  serve(response: HttpResponse, { path, recursive, stream, waitIndex }: KeysRequest, check: V2Check): void {
    // The client may have left during its password check, and `close` would never be emitted again.
    if (response.destroyed) return
    const { cluster, loop, selfHealing, rechecks } = this.#parts
    const watcher = cluster.v2.watch(path, { recursive, stream, sinceIndex: waitIndex })
    const watch: KeyWatch = {
      watcher,
      response,
      reader: new V2Reader(response),
      check,
      admission: 'unconfirmed',
      // oxlint-disable-next-line typescript/no-floating-promises -- `#recheck` catches its errors
      recheck: () => void this.#recheck(watch),
    }
    rechecks.add(watch)
    const unsubscribe = selfHealing.onChange(
      () => rejectsRequests(selfHealing.condition) && response.destroy(),
    )
    response.on('close', () => {
      unsubscribe()
      rechecks.delete(watch)
      this.#ready.delete(watch)
      watcher.close()
    })
    setStoreHeaders(response, watcher.startIndex, loop)
    response.flushHeaders()
    cancelOnHalfClose(response)
    watcher.onReady = () => this.#schedule(watch)
    this.#schedule(watch)
  }

  /** The status has been sent, so a denied watch just ends. Its client gets the error when it watches again. */
  async #recheck(watch: KeyWatch): Promise<void> {
    try {
      if (await watch.check()) {
        if (watch.admission === 'inDoubt') this.#schedule(watch)
        watch.admission = 'confirmed'
      } else {
        watch.admission = 'denied'
        watch.response.end()
      }
    } catch (error) {
      if (error instanceof ApiError) watch.response.destroy()
      else this.#parts.barrier.fail(error, () => watch.response.destroy())
    }
  }

  #schedule(watch: KeyWatch): void {
    this.#ready.add(watch)
    this.#scheduleWrites()
  }

  /** The writes must precede the next Raft batch. A task could be postponed for several, and overflow a watcher that keeps up. */
  #scheduleWrites(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#parts.scheduler.beforeSlice('watch', () => {
      this.#isScheduled = false
      this.#writeSome()
      if (this.#ready.size > 0) this.#scheduleWrites()
    })
  }

  #writeSome(): void {
    const lines = new Map<V2Event, string>()
    let left = WRITE_STEPS_MAX * this.#parts.scheduler.limits.rowsPerStep
    for (const watch of this.#ready) {
      this.#ready.delete(watch)
      try {
        this.#write(watch, lines)
      } catch (error) {
        this.#parts.barrier.fail(error, () => watch.response.destroy())
      }
      if (--left === 0) return
    }
  }

  #write(watch: KeyWatch, lines: Map<V2Event, string>): void {
    const { watcher, response, reader } = watch
    if (response.writableNeedDrain) return
    if (watch.admission === 'unconfirmed' && watcher.unread.length > 0 && !passesNow(watch.check))
      watch.admission = 'inDoubt'
    if (watch.admission === 'inDoubt' || watch.admission === 'denied') return
    const resume = (): void => this.#schedule(watch)
    const isDue = (): boolean => watcher.unread.length > 0 && !response.writableNeedDrain
    while (watcher.unread.length > 0) {
      const line = lineOf(watcher.unread[0]!, lines)
      // Events cannot be read again, so waiting any longer for memory would end the watch.
      if (!this.#parts.responseBudget.admits(reader, line.length, resume, isDue) && !watcher.isFillingUp)
        return
      watcher.take()
      if (writeChunk(response, line)) continue
      response.once('drain', resume)
      return
    }
    if (watcher.end === undefined) return
    this.#parts.rechecks.delete(watch)
    response.end()
  }
}

function passesNow(check: V2Check): boolean {
  const result = check()
  if (typeof result === 'boolean') return result
  result.catch(() => undefined) // the recheck verifies the password again
  return false
}

function lineOf(event: V2Event, lines: Map<V2Event, string>): string {
  let line = lines.get(event)
  if (line === undefined) {
    line = `${eventText(event, KEYS_ROOT)}\n`
    lines.set(event, line)
  }
  return line
}
