// The bytes of a file of the fake disk, in two planes: as the process sees them, and as they are on the platter for
// sure.
import { Writers } from './fake-writers.ts'

const SECTOR = 512

/**
 * Images of a disk share the arrays of its files. An array that is shared, or is both `live` and `durable`, is never
 * changed in place. Where each plane has an array of its own, an fsync copies no more than what was written.
 */
export class Inode {
  live: Uint8Array<ArrayBuffer>
  durable: Uint8Array<ArrayBuffer>
  /** The file's length before its last truncation. */
  lengthBeforeCut = 0
  #writers: Writers | null = null
  /** The positions of the sectors that a failed fsync has not written. The page cache keeps them, marked as clean. */
  #lost: Set<number> | null = null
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
    this.#makeDirty(position, end)
    this.#from = Math.min(this.#from, position)
    this.#to = Math.max(this.#to, end)
  }

  truncate(size: number): void {
    if (size === this.live.length) return
    this.lengthBeforeCut = this.live.length
    const cut = new Uint8Array(size)
    cut.set(this.live.subarray(0, size))
    this.live = cut
    this.#ownsLive = true
    this.#isChanged = true
    this.#from = 0
    this.#to = Number.POSITIVE_INFINITY
    this.#makeDirty(size, Number.POSITIVE_INFINITY)
  }

  sync(): void {
    if (this.#lost !== null) {
      this.durable = this.#withoutLost()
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

  /** Two of three dirty sectors do not reach the disk, and no later fsync tries them again. */
  failSync(): void {
    const { live, durable } = this
    const lost = new Set(this.#lost)
    let dirtyCount = live.length
    forEachSector(live.length, (from, to) => {
      if (!isSame(live.subarray(from, to), durable.subarray(from, to)) && dirtyCount++ % 3 > 0) lost.add(from)
    })
    this.#lost = lost.size > 0 ? lost : null
  }

  /** Drops the clean pages, so that reads return what the disk has there. */
  evict(): void {
    if (this.#lost === null) return
    this.live = this.#withoutLost()
    this.#lost = null
    this.#share()
    this.#from = 0
    this.#to = Number.POSITIVE_INFINITY
    if (isSame(this.live, this.durable)) this.live = this.durable
  }

  copy(): Inode {
    this.#share()
    const copy = new Inode(this.live)
    copy.durable = this.durable
    copy.#lost = this.#lost && new Set(this.#lost)
    copy.#isChanged = this.#isChanged
    return copy
  }

  /**
   * After a power cut: each sector that was not synced is old, new, zero or garbage, and the size is old, new or
   * between. What a write did not change is never torn: a log that goes on within a sector writes the same bytes before
   * it once more.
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
      if (this.#lost?.has(from) || isSame(result.subarray(from, from + fresh.length), fresh)) return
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

  #withoutLost(): Uint8Array<ArrayBuffer> {
    const bytes = this.live.slice()
    for (const from of this.#lost!) {
      const to = Math.min(from + SECTOR, bytes.length)
      bytes.fill(0, from, to).set(this.durable.subarray(from, to), from)
    }
    return bytes
  }

  #makeDirty(from: number, to: number): void {
    if (this.#lost === null) return
    for (const sector of this.#lost) if (sector + SECTOR > from && sector < to) this.#lost.delete(sector)
    if (this.#lost.size > 0) return
    this.#lost = null
    this.#from = 0
    this.#to = Number.POSITIVE_INFINITY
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
