/** TLS settings that follow their files, so that certificates change without a restart. */
import { type Disk, messageOf } from '@etcd-ts/platform'
import type { Logger } from '../log/index.ts'
import { type CertificateFile, TlsFiles } from './tls-files.ts'

/** Settings made from files. */
export class LiveSettings<Settings> {
  readonly #disk: Pick<Disk, 'readFile'>
  readonly #logger: Logger
  readonly #load: (files: TlsFiles) => Settings
  /** The files as they were read last, which may have been in vain... */
  #seen: TlsFiles
  /** ...and those that `#current` was made from. */
  #used: TlsFiles
  #current: Settings

  /** @throws Error when a file cannot be used */
  constructor(disk: Pick<Disk, 'readFile'>, logger: Logger, load: (files: TlsFiles) => Settings) {
    this.#disk = disk
    this.#logger = logger
    this.#load = load
    this.#seen = this.#used = new TlsFiles(disk)
    this.#current = load(this.#used)
  }

  /** The settings by today's files, or by the last ones that could be used. */
  get current(): Settings {
    if (this.#seen.haveChanged()) this.#loadAgain()
    return this.#current
  }

  /** The files that the settings were made from. */
  get certificateFiles(): readonly CertificateFile[] {
    return this.#used.certificateFiles
  }

  #loadAgain(): void {
    this.#seen = new TlsFiles(this.#disk)
    try {
      this.#current = this.#load(this.#seen)
    } catch (error) {
      this.#logger.warn('cannot use the new TLS files; the old ones stay in use', { error: messageOf(error) })
      return
    }
    this.#used = this.#seen
    this.#logger.info('new connections use the new TLS files', {
      files: this.certificateFiles.map(({ path }) => path),
    })
  }
}

/** Makes the TLS settings of a member. */
export class TlsSource {
  readonly #disk: Pick<Disk, 'readFile'>
  readonly #logger: Logger
  readonly #all: LiveSettings<unknown>[] = []

  constructor(disk: Pick<Disk, 'readFile'>, logger: Logger) {
    this.#disk = disk
    this.#logger = logger
  }

  /** @throws Error when a file cannot be used */
  settings<Settings>(load: (files: TlsFiles) => Settings): LiveSettings<Settings> {
    const settings = new LiveSettings(this.#disk, this.#logger, load)
    this.#all.push(settings)
    return settings
  }

  /** Reads the files that have changed now, not when the next connection comes. */
  refresh(): void {
    for (const settings of this.#all) void settings.current
  }

  /** Every file with certificates that are in use, once. */
  certificateFiles(): readonly CertificateFile[] {
    const files = this.#all.flatMap((settings) => settings.certificateFiles)
    return [...new Map(files.map((file) => [`${file.flag} ${file.path}`, file])).values()]
  }
}
