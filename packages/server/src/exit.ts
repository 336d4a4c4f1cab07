import { setImmediate } from 'node:timers/promises'

/** Exits once the standard streams are written. Letting the event loop run empty would wait for V8's threads (bin/exit.js). */
export async function exitWhenFlushed(code: number): Promise<never> {
  for (const stream of [process.stdout, process.stderr])
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve))
  // A failed write is reported after this tick, and then ends the process with an error.
  await setImmediate()
  process.exit(code)
}
