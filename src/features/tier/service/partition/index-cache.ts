// Keeps the indexes of runs (stored ranges of batches) in memory, so that a consumer who reads a run chunk by chunk
// causes only one download of its index. run-reader.ts gets its indexes here. An index never changes, so an entry never
// goes stale.
//
// Owner: the tier thread, which shares one instance among all partitions. Checks and repairs give their readers an
// instance that stays empty, because they read each index from the store themselves.
//
// When the cache is over its limit, it is emptied as a whole. Evicting single entries would need a record of their use,
// and would save little: an index that is still needed costs one request to get back.
import type { Run } from '../format/manifest.ts'
import type { RunIndex } from '../format/run-index.ts'
import type { PartitionFolder } from './partition-folder.ts'

/**
 * The size of the cache is counted in rows: each chunk, aborted transaction and producer is one. The limit trades
 * memory against repeated downloads, and was chosen, not measured.
 */
const ROWS_MAX = 500_000
/** This is a rough allowance for an entry's own memory, so that many tiny indexes reach the limit too. */
const OVERHEAD_ROWS = 4

export class IndexCache {
  /** The values are promises, so that concurrent readers share one download. */
  readonly #indexes = new Map<string, Promise<RunIndex>>()
  #rowCount = 0

  get(folder: PartitionFolder, run: Run): Promise<RunIndex> {
    if (this.#rowCount > ROWS_MAX) {
      this.#indexes.clear()
      this.#rowCount = 0
    }

    const key = folder.path + run.name
    const cached = this.#indexes.get(key)
    if (cached !== undefined) return cached

    const download = folder.readDocument<RunIndex>(run.name, 'index')
    this.#indexes.set(key, download)
    download.then(
      ({ chunks, aborted, producers }) => {
        this.#rowCount += OVERHEAD_ROWS + chunks.length + aborted.length + producers.length
      },
      // The caller gets the error. It is not cached, so the next reader tries again.
      () => this.#indexes.delete(key),
    )
    return download
  }
}
