/** Exits once the standard streams are written. Letting the event loop run empty would wait for V8's threads (bin/exit.js). */
export async function exitWhenFlushed(code: number): Promise<never> {
  for (const stream of [process.stdout, process.stderr])
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve))
  process.exit(code)
}
