// The bytes of a file of the fake disk, in two planes: as the process sees them, and as they are on the platter for sure.
import { Writers } from './fake-writers.ts'

const SECTOR = 512

/**
 * Images of a disk share the arrays of its files. An array that is shared, or is both `live` and `durable`, is never changed in
 * place. Where each plane has an array of its own, an fsync copies no more than what was written.
 */
export class Inode {
  live: Uint8Array<ArrayBuffer>
  durable: Uint8Array<ArrayBuffer>
  #writers: Writers | null = null
  /** As it was when an fsync failed: the kernel takes what it had not written then for written. */
  #given: Uint8Array | null = null
  #ownsLive = false
  #ownsDurable = false
  /** The file was written or truncated since the last sync. */
  #isChanged = false
  /** The writes since then lie between these positions. */
  #from = Number.POSITIVE_INFINITY
  #to = 0

  constructor(bytes: Uint8Array<ArrayBuffer> = new Uint8Array(0)) {
    this.live = bytes
    this.durable = bytes
  }

  /** Made on demand: most files of a disk's image are never opened. */
  get writers(): Writers {
    this.#writers ??= new Writers()
    return this.#writers
  }

  get isSynced(): boolean {
    return this.#isAsSynced || isSame(this.live, this.durable)
  }

  write(bytes: Uint8Array, position: number): void {
    const end = position + bytes.length
    this.#own(Math.max(this.live.length, end))
    this.live.set(bytes, position)
    this.#from = Math.min(this.#from, position)
    this.#to = Math.max(this.#to, end)
  }

  truncate(size: number): void {
    if (size === this.live.length) return
    const cut = new Uint8Array(size)
    cut.set(this.live.subarray(0, size))
    this.live = cut
    this.#ownsLive = true
    this.#isChanged = true
    this.#from = 0
    this.#to = Number.POSITIVE_INFINITY
  }

  sync(): void {
    const given = this.#given
    if (given !== null) {
      // Only what has changed since is written.
      const next = this.live.slice()
      forEachSector(next.length, (from, to) => {
        if (from < given.length && isSame(next.subarray(from, to), given.subarray(from, to))) {
          next.fill(0, from, to).set(this.durable.subarray(from, to), from)
        }
      })
      this.durable = next
      return
    }
    if (this.live === this.durable) return
    if (this.#ownsLive && this.#ownsDurable && this.live.length === this.durable.length) {
      this.durable.set(this.live.subarray(this.#from, this.#to), Math.min(this.#from, this.live.length))
    } else {
      this.durable = this.live
      this.#ownsDurable = this.#ownsLive
      this.#ownsLive = false
    }
    this.#isChanged = false
    this.#from = Number.POSITIVE_INFINITY
    this.#to = 0
  }

  failSync(): void {
    this.#given = this.live.slice()
  }

  copy(): Inode {
    this.#share()
    const copy = new Inode(this.live)
    copy.durable = this.durable
    copy.#given = this.#given
    copy.#isChanged = this.#isChanged
    return copy
  }

  /**
   * After a power cut: each sector that was not synced is old, new, zero or garbage, and the size is old, new or between. What
   * a write did not change is never torn: a log that goes on within a sector writes the same bytes before it once more.
   */
  survivor(random: () => number): Inode {
    const { live, durable } = this
    if (this.#isAsSynced) {
      this.#share()
      return new Inode(live)
    }
    const low = Math.min(live.length, durable.length)
    const spread = Math.abs(live.length - durable.length)
    const sizes = [live.length, durable.length, low + (random() % (spread + 1))]
    const result = new Uint8Array(sizes[random() % sizes.length]!)
    result.set(durable.subarray(0, result.length))
    forEachSector(result.length, (from, to) => {
      const fresh = live.subarray(from, to)
      if (isSame(result.subarray(from, from + fresh.length), fresh)) return
      const fate = random() % 4
      for (let at = from; at < to && fate > 0; at++) {
        if (at < low && live[at] === durable[at]) continue
        result[at] = fate === 1 ? (live[at] ?? result[at]!) : fate === 2 ? 0 : random()
      }
    })
    return new Inode(result)
  }

  get #isAsSynced(): boolean {
    return this.live === this.durable || !this.#isChanged
  }

  #share(): void {
    this.#ownsLive = false
    this.#ownsDurable = false
  }

  /** Makes `live` this inode's own, of `size`, to be changed. */
  #own(size: number): void {
    this.#isChanged = true
    if (this.#ownsLive && this.live !== this.durable && size === this.live.length) return
    const own = new Uint8Array(size)
    own.set(this.live)
    this.live = own
    this.#ownsLive = true
  }
}

function forEachSector(size: number, action: (from: number, to: number) => void): void {
  for (let from = 0; from < size; from += SECTOR) action(from, Math.min(from + SECTOR, size))
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0
}
