// Keeps the forecasts for groups that stand still from one scrape to the next. Abandoned groups are common, and each of
// their partitions would cost every scrape a search of the log.
//
// Owner: the shard. It holds only what the last scrape has used.

/** A forecast is kept for this share of its time, and no longer than the second value. */
const KEPT_SHARE = 0.1
const KEPT_MS_MAX = 300_000

interface Kept {
  /** The topic's settings, which are another object once they have changed. */
  readonly settings: object
  readonly seconds: number
  readonly madeMs: number
}

export class KeptForecasts {
  #earlier = new Map<string, Kept>()
  #used = new Map<string, Kept>()

  beginScrape(): void {
    this.#earlier = this.#used
    this.#used = new Map()
  }

  /** `key` names the group, the partition and the committed offset. */
  async secondsOf(key: string, settings: object, nowMs: number, forecast: () => Promise<number>): Promise<number> {
    const old = this.#earlier.get(key)
    const isValid =
      old?.settings === settings && nowMs - old.madeMs < Math.min(KEPT_MS_MAX, KEPT_SHARE * 1000 * old.seconds)
    const kept = isValid ? old : { settings, seconds: await forecast(), madeMs: nowMs }
    if (Number.isFinite(kept.seconds)) this.#used.set(key, kept)
    return kept.seconds - (nowMs - kept.madeMs) / 1000
  }
}
