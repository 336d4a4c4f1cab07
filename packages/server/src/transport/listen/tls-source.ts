/** Reloads TLS settings when their files change, so that certificates can rotate without a restart. */
import { type Disk, messageOf } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import { type CertificateFile, TlsFiles } from './tls-files.ts'

/** Settings derived from TLS files. If a changed file is invalid, the last valid settings stay in use. */
class LiveSettings<Settings> {
  readonly #disk: Pick<Disk, 'readFile'>
  readonly #logger: Logger
  readonly #load: (files: TlsFiles) => Settings
  /** The files as last read, valid or not. Comparing against them reports each bad version only once. */
  #seen: TlsFiles
  /** The files from which `#current` was built. */
  #used: TlsFiles
  #current: Settings

  constructor(disk: Pick<Disk, 'readFile'>, logger: Logger, load: (files: TlsFiles) => Settings) {
    this.#disk = disk
    this.#logger = logger
    this.#load = load
    this.#seen = this.#used = new TlsFiles(disk)
    this.#current = load(this.#used)
  }

  /** Reloads first if any file has changed. */
  get current(): Settings {
    if (this.#seen.haveChanged()) this.#loadAgain()
    return this.#current
  }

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
    this.#logger.info('new connections use the new TLS files', { files: this.#used.paths })
  }
}

export class TlsSource {
  readonly #disk: Pick<Disk, 'readFile'>
  readonly #logger: Logger
  readonly #all: LiveSettings<unknown>[] = []

  constructor(disk: Pick<Disk, 'readFile'>, logger: Logger) {
    this.#disk = disk
    this.#logger = logger
  }

  settings<Settings>(load: (files: TlsFiles) => Settings): LiveSettings<Settings> {
    const settings = new LiveSettings(this.#disk, this.#logger, load)
    this.#all.push(settings)
    return settings
  }

  /** Reloads changed files now, instead of at the next connection. */
  refresh(): void {
    for (const settings of this.#all) void settings.current
  }

  /** All certificate files in use, without duplicates. */
  certificateFiles(): readonly CertificateFile[] {
    const files = this.#all.flatMap((settings) => settings.certificateFiles)
    return [...new Map(files.map((file) => [`${file.flag} ${file.path}`, file])).values()]
  }
}
