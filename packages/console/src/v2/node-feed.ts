/** What happens to the keys of API 2 while somebody looks at them. */
import { send, v2User } from './calls.ts'

/** Gets the path of a key that has changed, or the root when anything may have. */
type Listener = (path: string) => void

const listeners = new Set<Listener>()
const PAUSE_MS = 2000

/** Has a function told of changes, and of each moment from which on all of them are told. @returns a function that ends it */
export function listen(listener: Listener): () => void {
  listeners.add(listener)
  return () => listeners.delete(listener)
}

/** Follows all keys until `signal` ends, or somebody else signs in. */
export async function followNodes(signal: AbortSignal): Promise<void> {
  const user = v2User.peek()
  while (!signal.aborted && user === v2User.peek()) {
    try {
      const response = await send('GET', '/', { wait: true, recursive: true, stream: true }, signal)
      if (!response.ok) return // the page says why
      tell('/')
      await readEvents(response.body!)
    } catch {
      // The member has ended, or the page has gone on.
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
  }
}

/** Tells the key in each line of an answer that goes on. */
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
      tell(node.key)
    }
  }
}

function tell(path: string): void {
  for (const listener of listeners) listener(path)
}
