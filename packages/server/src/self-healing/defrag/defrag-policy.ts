import { BACKEND_PENDING_BYTES_MAX } from '../../state-machine/quota/space-alarm.ts'

const MIB = 1024 * 1024
/** The gain must be this share of the file, and also `GAIN_BYTES_MIN` or `GAIN_QUOTA_SHARE`, whichever is less. */
const GAIN_FILE_SHARE = 1 / 3
const GAIN_BYTES_MIN = 32 * MIB
const GAIN_QUOTA_SHARE = 1 / 4
/** The gain must last this long, which leaves it to a script that compacts and then defragments. */
const SETTLE_SECONDS = 30
/** A gain that has grown by this factor counts as new, so that the writes before a compaction are not taken for reuse of its space. */
const RENEWED_GAIN_FACTOR = 1.1
/** Space that writes will reuse within this time is no gain. Kubernetes compacts twice as often. */
const REUSE_SECONDS = 600
/** The same after a first run, so that runs do not recur with a slower cycle. Periodic compaction has none slower. */
const REUSE_SECONDS_LATER = 3600
/** A pessimistic speed of the copy. */
const COPIED_BYTES_PER_SECOND = 10 * MIB

/** A backend's sizes in bytes; see `Quota`. */
export interface Sizes {
  readonly limitBytes: number
  readonly inUseBytes: number
  readonly fileBytes: number
  readonly reclaimableBytes: number
}

/** Decides when a defragmentation is worthwhile, from one sample of the sizes per second. */
export class DefragPolicy {
  /** For how long the gain has been large, and by how much writes have grown the store in that time. */
  #seconds = 0
  #writtenBytes = 0
  /** The gain at the start of that time. */
  #firstGainBytes = 0
  #lastInUseBytes = 0
  #reuseSeconds = REUSE_SECONDS

  /** Reports a run, successful or not. */
  ran(): void {
    this.#startOver()
    this.#reuseSeconds = REUSE_SECONDS_LATER
  }

  /** Takes the next sample. @returns whether to defragment now */
  isDue(sizes: Sizes): boolean {
    const { limitBytes, inUseBytes, fileBytes } = sizes
    const grownBytes = Math.max(0, inUseBytes - this.#lastInUseBytes)
    this.#lastInUseBytes = inUseBytes
    const gainBytesMin = Math.max(
      GAIN_FILE_SHARE * fileBytes,
      Math.min(GAIN_BYTES_MIN, GAIN_QUOTA_SHARE * limitBytes),
    )
    // The first test avoids the cost of estimating the gain.
    if (fileBytes - inUseBytes < gainBytesMin || sizes.reclaimableBytes < gainBytesMin) {
      this.#startOver()
      return false
    }
    // Half-filled pages can be a gain while a store fills. Those writes say nothing about space that is freed later.
    if (sizes.reclaimableBytes > RENEWED_GAIN_FACTOR * this.#firstGainBytes) this.#startOver()
    if (this.#seconds++ === 0) this.#firstGainBytes = sizes.reclaimableBytes
    else this.#writtenBytes += grownBytes
    if (this.#seconds <= SETTLE_SECONDS) return false
    const bytesPerSecond = this.#writtenBytes / this.#seconds
    const reusedBytes = bytesPerSecond * Math.max(0, this.#reuseSeconds - this.#seconds)
    if (reusedBytes > sizes.reclaimableBytes / 2) return false
    // Writes wait in memory during the copy, and apply stops if too many do.
    const copySeconds = (fileBytes - sizes.reclaimableBytes) / COPIED_BYTES_PER_SECOND
    return Math.max(bytesPerSecond, grownBytes) * copySeconds < BACKEND_PENDING_BYTES_MAX / 2
  }

  #startOver(): void {
    this.#seconds = 0
    this.#writtenBytes = 0
  }
}
