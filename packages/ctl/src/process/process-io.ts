import { fstatSync, writeSync } from 'node:fs'
import { textOf, withoutUrlPasswords } from '@etcd-ts/api'
import { exitByBrokenPipe } from '@etcd-ts/platform/standard-streams'
import type { Input } from './input.ts'
import type { Io } from './io.ts'
import type { Writer } from './queued-output.ts'

export class ProcessIo implements Io {
  readonly program: string
  readonly env = process.env
  #stdout: Writer = new Output(1, () => process.stdout)
  #stderr: Writer = new Output(2, () => process.stderr)
  #input: Promise<Input> | undefined
  #hasOutput = false
  #hasFailed = false

  constructor(program: string) {
    this.program = program
  }

  get errIsTerminal(): boolean {
    // `process.stderr` is slow to load, so it is asked only about devices.
    return fstatSync(2).isCharacterDevice() && process.stderr.isTTY
  }

  get inIsFile(): boolean {
    return fstatSync(0).isFile()
  }

  out(chunk: string | Uint8Array): void {
    this.#hasOutput = true
    try {
      this.#stdout.write(chunk)
    } catch (error) {
      this.#hasFailed = true
      throw error
    }
  }

  /** After `flush`: whether any of standard output is missing. The queue may be that of standard error too. */
  get hasLostOutput(): boolean {
    return this.#hasFailed || (this.#hasOutput && this.#stdout.hasLost?.() === true)
  }

  err(text: string): void {
    try {
      this.#stderr.write(withoutUrlPasswords(text))
    } catch {
      // There is nowhere to report this, and a log must not stop a command.
    }
  }

  async flush(): Promise<void> {
    await this.#stdout.flush()
    await this.#stderr.flush()
  }

  async queueOutput(interrupted?: AbortSignal): Promise<void> {
    // A dynamic import of `platform` would put all of that package into the bundles.
    const { openQueues } = await import('./queued-output.ts')
    ;[this.#stdout, this.#stderr] = openQueues(this, interrupted)
  }

  async readAll(): Promise<Uint8Array> {
    return (await this.#openInput()).readAll()
  }

  async readLine(): Promise<string | undefined> {
    return (await this.#openInput()).readLine()
  }

  /** Imports the input decoder on the first read, because most commands read nothing. */
  #openInput(): Promise<Input> {
    this.#input ??= import('./input.ts').then(({ Input }) => new Input(nextChunk))
    return this.#input
  }

  async readSecret(prompt: string, stream: 'out' | 'err' = 'out'): Promise<string> {
    const { stdin } = process
    // Disable echo before printing the prompt, since input may follow it immediately.
    const showTyping = stdin.isTTY ? hideTyping(stdin) : undefined
    try {
      this[stream](prompt)
      return (stdin.isTTY ? await readKeys() : ((await this.readLine()) ?? '')).trim()
    } finally {
      showTyping?.()
      this[stream]('\n')
    }
  }
}

/**
 * Standard output or standard error. Writes directly to the file descriptor, because Node's streams are slow to load,
 * and switches to a stream once a full non-blocking pipe returns EAGAIN.
 */
class Output {
  readonly #descriptor: number
  readonly #open: () => NodeJS.WriteStream
  #stream: NodeJS.WriteStream | undefined

  constructor(descriptor: number, open: () => NodeJS.WriteStream) {
    this.#descriptor = descriptor
    this.#open = open
  }

  write(chunk: string | Uint8Array): void {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk
    const written = this.#stream === undefined ? this.#writeNow(bytes) : 0
    if (written < bytes.length) this.#use().write(bytes.subarray(written))
  }

  async flush(): Promise<void> {
    const stream = this.#stream
    if (stream !== undefined && stream.writableLength > 0)
      await new Promise((resolve) => stream.write('', resolve))
  }

  #writeNow(bytes: Uint8Array): number {
    let written = 0
    try {
      while (written < bytes.length) written += writeSync(this.#descriptor, bytes, written)
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'EPIPE') exitByBrokenPipe()
      if (code !== 'EAGAIN') throw error
    }
    return written
  }

  #use(): NodeJS.WriteStream {
    this.#stream ??= this.#open().on('error', exitByBrokenPipe)
    return this.#stream
  }
}

/** Turns off a terminal's echo until the returned function is called, or a signal ends the process. */
function hideTyping(terminal: NodeJS.ReadStream): () => void {
  const show = (): void => {
    terminal.setRawMode(false)
    for (const signal of signals) process.off(signal, onSignal)
  }
  const onSignal = (signal: NodeJS.Signals): void => {
    show()
    process.kill(process.pid, signal)
  }
  const signals = ['SIGINT', 'SIGTERM'] as const
  for (const signal of signals) process.on(signal, onSignal)
  terminal.setRawMode(true)
  return show
}

/** Reads the next chunk of standard input, or undefined at EOF. @throws Error if the read fails */
async function nextChunk(): Promise<Uint8Array | undefined> {
  const { stdin } = process
  for (;;) {
    const chunk = stdin.read() as Uint8Array | null
    if (chunk !== null) return chunk
    if (stdin.errored) throw stdin.errored
    if (stdin.readableEnded || stdin.destroyed) return undefined
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        for (const event of ['readable', 'end', 'error', 'close']) stdin.off(event, wake)
        resolve()
      }
      for (const event of ['readable', 'end', 'error', 'close']) stdin.on(event, wake)
    })
  }
}

/** Reads a line from a terminal in raw mode. */
async function readKeys(): Promise<string> {
  let typed = ''
  for (;;) {
    const chunk = await nextChunk()
    if (chunk === undefined) return typed
    for (const key of textOf(chunk)) {
      if (key === '\r' || key === '\n' || key === '\x04') return typed
      // The listener of a real signal would run later, after an Enter that follows has let the command start.
      if (key === '\x03') process.emit('SIGINT', 'SIGINT')
      else typed = key === '\x7f' || key === '\b' ? typed.slice(0, -1) : typed + key
    }
  }
}
