import { setImmediate as nextTurn } from 'node:timers/promises'

/** Checks `holds` in every turn of the event loop, for state in this process. `eventually` pauses between attempts instead. */
export async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await nextTurn()
}
