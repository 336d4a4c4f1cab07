/** Watches the v2 keyspace while its page is open. */
import { send, v2User } from './calls.ts'

/** Called with the path of a changed key, or with `/` if any key may have changed. */
type Listener = (path: string) => void

const listeners = new Set<Listener>()
const PAUSE_MS = 2000

/** Each (re)start of the watch is reported as a change of `/`. @returns a function that unsubscribes */
export function listen(listener: Listener): () => void {
  listeners.add(listener)
  return () => listeners.delete(listener)
}

/** Watches all keys until `signal` aborts or the v2 user changes. */
export async function followNodes(signal: AbortSignal): Promise<void> {
  const user = v2User.peek()
  while (!signal.aborted && user === v2User.peek()) {
    try {
      const response = await send('GET', '/', { wait: true, recursive: true, stream: true }, signal)
      if (!response.ok) return // the page reports the error
      notify('/')
      await readEvents(response.body!)
    } catch {
      // The member went down or the watch was aborted. The loop condition tells which.
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
  }
}

/** Reads a streaming watch response, which has one event per line. */
async function readEvents(body: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader()
  let text = ''
  for (;;) {
    const { done, value } = await reader.read()
    if (done) return
    const lines = (text + value).split('\n')
    text = lines.pop()!
    for (const line of lines) {
      const { node } = JSON.parse(line) as { readonly node: { readonly key: string } }
      notify(node.key)
    }
  }
}

function notify(path: string): void {
  for (const listener of listeners) listener(path)
}
