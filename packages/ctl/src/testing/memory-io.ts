import { Input } from '../process/input.ts'
import type { Io } from '../process/io.ts'

export class MemoryIo implements Io {
  readonly program = 'etcdctl'
  readonly env: Record<string, string>
  errIsTerminal = false
  stdout = ''
  stderr = ''
  readonly #input: Input

  constructor(env: Record<string, string> = {}, input: string | Uint8Array = '') {
    this.env = env
    const chunks = [Buffer.from(input)]
    this.#input = new Input(() => Promise.resolve(chunks.pop()))
  }

  out(chunk: string | Uint8Array): void {
    this.stdout += typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString('latin1')
  }

  err(text: string): void {
    this.stderr += text
  }

  flush(): Promise<void> {
    return Promise.resolve()
  }

  readAll(): Promise<Uint8Array> {
    return this.#input.readAll()
  }

  readLine(): Promise<string | undefined> {
    return this.#input.readLine()
  }

  async readSecret(prompt: string, stream: 'out' | 'err' = 'out'): Promise<string> {
    this[stream](prompt)
    const line = await this.readLine()
    this[stream]('\n')
    return (line ?? '').trim()
  }
}
