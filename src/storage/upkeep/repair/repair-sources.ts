// Takes the records that a damaged replica lacks from the other replicas, and trusts none of them blindly.
//
// Any replica will do, in the ISR or not. It may have other records at the same offsets, after an unclean election or
// beyond its high watermark, but those have another leader epoch.
//
// A replica learns of a commit only from its leader, so committed records may lie beyond its high watermark. They are
// read last, and only where the damaged log still knows their epoch.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { OffsetRange } from '../../../base/model/damage.ts'
import { NO_OFFSET } from '../../../base/model/ids.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchLeaderEpoch,
  isBatchIntactAt,
} from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { contradictsEpochs } from '../../log/segment/epoch-check.ts'

export interface Peer {
  readonly brokerId: number
  readonly isLeader: boolean
  readonly isInSync: boolean
  /** The metadata marks it as damaged. */
  readonly isDamaged: boolean
  /** It is in the ISR or the ELR, and is not marked as damaged. */
  readonly canLead: boolean
}

/** A read ends at the replica's high watermark, or at its log end. */
export type Reach = 'committed' | 'uncommitted'
const REACHES: readonly Reach[] = ['committed', 'uncommitted']

/** The requests to the other replicas of a log. None of them rejects. */
export interface PeerRequests {
  /** Returns the other replicas whose brokers are alive: the leader, then the rest of the ISR, then the others. */
  peersOf(log: PartitionLog): readonly Peer[]
  /** Returns the brokers of the other replicas that are not alive. */
  absentOf(log: PartitionLog): readonly number[]
  /** Resolves to the log end offset of any replica, or to null. */
  endOffset(brokerId: number, log: PartitionLog): Promise<number | null>
  /**
   * Fetches whole batches, starting with the one that contains `offset`. Resolves to null if the broker returns none.
   */
  read(brokerId: number, log: PartitionLog, offset: number, reach: Reach): Promise<Uint8Array | null>
  /** Whether an ACL has denied the last read. The other replicas may have the records then. */
  isDenied(log: PartitionLog): boolean
  /** See `Inspector.verify`. A broker that does not know the question is believed to be intact. */
  verify(brokerId: number, log: PartitionLog, offset: number): Promise<number | null>
  /** Resolves to the leader's log end offset in the current leader epoch, or to null. */
  leaderEndOffset(brokerId: number, log: PartitionLog): Promise<number | null>
}

export type TakeBatch = (batch: Uint8Array) => Promise<void>

interface Fetched {
  readonly peer: Peer
  readonly reach: Reach
  readonly records: Uint8Array
}

export class RepairSources {
  readonly #requests: PeerRequests
  readonly #crc32c: Crc32c
  readonly #log: PartitionLog
  readonly #peers: readonly Peer[]
  readonly #signal: AbortSignal
  /** The brokers that have supplied records. */
  readonly used = new Set<number>()
  /** The leader has confirmed that offsets are missing for good, although this log had no gaps. */
  hasNewGaps = false

  constructor(requests: PeerRequests, crc32c: Crc32c, log: PartitionLog, peers: readonly Peer[], signal: AbortSignal) {
    this.#requests = requests
    this.#crc32c = crc32c
    this.#log = log
    this.#peers = peers
    this.#signal = signal
  }

  /** Passes the batches of a range to `take`, and the parts that no replica gives to `onMissing`, all in order. */
  async copy(range: OffsetRange, take: TakeBatch, onMissing: (missing: OffsetRange) => Promise<void>): Promise<void> {
    let firstBaseOffset = this.#firstBaseOffsetOf(range)
    let offset = Math.max(range.from, this.#log.localStartOffset)
    while (offset < range.to) {
      this.#signal.throwIfAborted()
      const wanted = { from: offset, to: range.to }
      const copiedEnd = await this.#copySome(wanted, firstBaseOffset, take)
      offset = copiedEnd > wanted.from ? copiedEnd : await this.#nextReadable(wanted)
      if (copiedEnd === wanted.from) await onMissing({ from: wanted.from, to: offset })
      firstBaseOffset = offset
    }
  }

  /** Whether a copy of the range would get anything. It costs a few requests. */
  async haveSomeOf(range: OffsetRange): Promise<boolean> {
    for (let from = Math.max(range.from, this.#log.localStartOffset); from < range.to;) {
      this.#signal.throwIfAborted()
      const wanted = { from, to: range.to }
      if ((await this.#copySome(wanted, this.#firstBaseOffsetOf(range), async () => undefined)) > from) return true
      from = await this.#nextReadable(wanted)
    }
    return false
  }

  /** Whether the replicas give the range intact, as far as it is committed. It is transferred for that, and dropped. */
  async haveAllOf(range: OffsetRange): Promise<boolean> {
    for (let from = range.from; from < range.to;) {
      this.#signal.throwIfAborted()
      const wanted = { from, to: Number.POSITIVE_INFINITY }
      from = await this.#copySome(wanted, 0, async () => undefined, ['committed'])
      if (from > wanted.from) continue
      const verified = await Promise.all(
        this.#peers.map(({ brokerId }) => this.#requests.verify(brokerId, this.#log, from)),
      )
      // A replica gives nothing beyond its high watermark, although it is intact there.
      return from >= this.#log.highWatermark && verified.includes(from)
    }
    return true
  }

  /** The log may start within a batch, so that batch may begin before the first offset that is wanted. */
  #firstBaseOffsetOf({ from }: OffsetRange): number {
    return from > this.#log.localStartOffset ? from : Math.min(from, this.#log.segmentOf(from).baseOffset)
  }

  /** Copies the batches of one response. Resolves to the offset up to which the range is complete then. */
  async #copySome(wanted: OffsetRange, firstBaseOffset: number, take: TakeBatch, reaches = REACHES): Promise<number> {
    for (const reach of reaches) {
      for (const peer of this.#peers) {
        const records = await this.#requests.read(peer.brokerId, this.#log, wanted.from, reach)
        if (records === null) continue
        const end = await this.#takeFrom({ peer, reach, records }, wanted, firstBaseOffset, take)
        if (end === wanted.from) continue
        this.used.add(peer.brokerId)
        return end
      }
    }
    return wanted.from
  }

  async #takeFrom(fetched: Fetched, wanted: OffsetRange, firstBaseOffset: number, take: TakeBatch): Promise<number> {
    const { peer, records } = fetched
    const view = new DataView(records.buffer, records.byteOffset, records.length)
    let offset = wanted.from
    for (let at = 0; at + BATCH_HEADER_BYTES <= records.length && offset < wanted.to; at += batchBytes(view, at)) {
      const length = batchBytes(view, at)
      const isWhole = length >= BATCH_HEADER_BYTES && length <= records.length - at
      if (!isWhole || !isBatchIntactAt(records, view, at, length, this.#crc32c)) break

      const baseOffset = batchBaseOffset(view, at)
      const endOffset = batchLastOffset(view, at) + 1
      if (baseOffset < (at === 0 ? firstBaseOffset : offset) || endOffset <= offset) break
      const hasRightEpoch = this.#hasRightEpoch(fetched, baseOffset, batchLeaderEpoch(view, at))
      // The gap in a divergent log says nothing about this one.
      if (fetched.reach === 'uncommitted' && !hasRightEpoch) break
      if (baseOffset > offset && !(await this.#trustsGap(peer, offset, view, at))) break
      if (baseOffset >= wanted.to) return wanted.to
      if (endOffset > wanted.to || !hasRightEpoch) break

      await take(records.subarray(at, at + length))
      offset = endOffset
    }
    return offset
  }

  /** No CRC covers the base offset of the batch after a gap, so the next batch or the peer must confirm it. */
  async #trustsGap(peer: Peer, offset: number, view: DataView, at: number): Promise<boolean> {
    const log = this.#log
    const nextAt = at + batchBytes(view, at)
    const hasNext = nextAt + BATCH_HEADER_BYTES <= view.byteLength
    if (log.hasGaps && hasNext) return batchBaseOffset(view, nextAt) > batchLastOffset(view, at)

    if (!log.hasGaps && !peer.isLeader) return false
    if ((await this.#requests.verify(peer.brokerId, log, offset)) !== offset) return false
    this.hasNewGaps ||= !log.hasGaps
    return true
  }

  #hasRightEpoch({ peer, reach }: Fetched, baseOffset: number, epoch: number): boolean {
    // An epoch may have begun among the batches that recovery has missed.
    const refetchOffset = this.#log.damage?.refetchOffset ?? NO_OFFSET
    const isKnown =
      this.#log.leaderEpochs.at(baseOffset) >= 0 && (refetchOffset === NO_OFFSET || baseOffset < refetchOffset)
    if (isKnown) return !contradictsEpochs(this.#log.leaderEpochs, baseOffset, epoch)
    return peer.isInSync && reach === 'committed'
  }

  /** No replica has given the first offset. Asking for the next one also tells each replica to check its bytes. */
  async #nextReadable({ from, to }: OffsetRange): Promise<number> {
    let next = to
    for (const { brokerId } of this.#peers) {
      const readable = await this.#requests.verify(brokerId, this.#log, from)
      if (readable !== null && readable > from) next = Math.min(next, readable)
    }
    return next
  }
}
