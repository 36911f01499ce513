// Carries out the machine's effects on this node's disk, which has the vote, the log and the snapshots. It also hands
// over committed batches. Control thread; one call at a time.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Env } from '../../../base/lib/env.ts'
import { join } from '../../../base/lib/paths.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { DecodeError } from '../../../base/wire/errors.ts'
import type { MetadataBatch } from '../../metadata/image.ts'
import type { MetadataSnapshot } from '../../metadata/snapshot-difference.ts'
import { Handover } from '../handover.ts'
import type { ElectionState, QuorumEffect } from '../machine/quorum-border.ts'
import type { FetchSnapshotResponse, LogBatch } from '../machine/quorum-messages.ts'
import type { Voter } from '../machine/replicas.ts'
import type { SnapshotId } from '../machine/snapshot-id.ts'
import { FETCH_BYTES_MAX } from '../messages/fetch.ts'
import { ControlEncoder } from './control-batches.ts'
import { FetchedSnapshot } from './fetched-snapshot.ts'
import { CorruptLogError } from './log-scan.ts'
import { LogWriter, type LogWriterEvents } from './log-writer.ts'
import type { MetadataLog } from './metadata-log.ts'
import { writeQuorumState } from './quorum-state.ts'
import type { BatchContent } from './record-batches.ts'
import { MetadataDecoder } from './record-codec.ts'
import type { RecoveredMetadata } from './recovery.ts'
import { ServedSnapshots } from './served-snapshots.ts'

type Effect<Type extends QuorumEffect['type']> = Extract<QuorumEffect, { type: Type }>

export interface QuorumStoreOptions extends LogWriterEvents {
  readonly env: Env
  readonly crc32c: Crc32c
  readonly nodeId: number
  /** Mends the files that differ from their copies, and resolves to whether there were any. */
  mend(): Promise<boolean>
  onCommitted(batch: MetadataBatch): void
  onSnapshot(snapshot: MetadataSnapshot): unknown
}

export interface TakenSnapshot {
  /** The reason why the snapshot was not loaded, or null. */
  readonly failure: string | null
  /** The voters that the snapshot names; null in a static quorum. */
  readonly voters: readonly Voter[] | null
}

export class QuorumStore {
  readonly log: MetadataLog
  readonly writer: LogWriter
  readonly #options: QuorumStoreOptions
  readonly #control: ControlEncoder
  readonly #decoder = new MetadataDecoder()
  readonly #handover: Handover
  readonly #fetched: FetchedSnapshot
  readonly #served: ServedSnapshots
  /** The last read is cached, since followers fetch the same records one after the other. */
  #lastRead: { readonly offset: number; readonly logEnd: number; readonly bytes: Uint8Array } | null = null

  constructor(options: QuorumStoreOptions, { log, snapshot, batches }: RecoveredMetadata) {
    const { disk } = options.env
    this.#options = options
    this.log = log
    log.mend = () => this.mend()
    this.writer = new LogWriter(log, options)
    this.#control = new ControlEncoder(options.crc32c)
    this.#handover = new Handover(log, this.#decoder, snapshot === null ? 0 : snapshot.offset + 1, options.onCommitted)
    for (const { baseOffset, batch } of batches) this.#handover.keep(baseOffset, batch)
    this.#fetched = new FetchedSnapshot(disk, log.directory)
    this.#served = new ServedSnapshots(disk, log.directory)
    if (snapshot !== null) options.onSnapshot(snapshot)
  }

  /** Everything before this offset was handed over. */
  get handedEnd(): number {
    return this.#handover.endOffset
  }

  persist(state: ElectionState): Promise<void> {
    return writeQuorumState(this.#options.env.disk, join(this.log.directory, 'quorum-state'), state)
  }

  append({ epoch, baseOffset, endOffset, content }: LogBatch): void {
    const { bytes, records } = content as BatchContent
    if (records !== null) {
      this.#handover.keep(baseOffset, { offset: endOffset - 1, epoch, records, ...(records.length > 0 && { bytes }) })
    }
    this.writer.append(bytes)
  }

  appendLeaderChange({ epoch, baseOffset, endOffset, voters, granting, named }: Effect<'append-leader-change'>): void {
    const change = { leaderId: this.#options.nodeId, voters, granting }
    const bytes = this.#control.leaderChange(this.#start(baseOffset, epoch), change, named)
    this.append({ epoch, baseOffset, endOffset, voters: null, content: { bytes, records: [] } })
  }

  appendVoters({ epoch, baseOffset, endOffset, voters, isFirst }: Effect<'append-voters'>): void {
    const bytes = this.#control.voters(this.#start(baseOffset, epoch), voters, isFirst)
    this.append({ epoch, baseOffset, endOffset, voters, content: { bytes, records: [] } })
  }

  async truncateTo(offset: number): Promise<void> {
    await this.writer.idle()
    await this.log.truncateTo(offset)
    this.writer.syncedEnd = offset
    this.#handover.truncateTo(offset)
  }

  /** Hands over everything before `to`. */
  async commit(to: number): Promise<void> {
    // A majority may have the records while they are still being written here.
    await this.writer.written()
    await this.#handover.commit(to)
  }

  /** Reads whole batches from the one that holds `offset` on. */
  async read(offset: number): Promise<Uint8Array> {
    await this.writer.written()
    const logEnd = this.log.endOffset
    if (this.#lastRead?.offset !== offset || this.#lastRead.logEnd !== logEnd) {
      this.#lastRead = { offset, logEnd, bytes: await this.log.read(offset, FETCH_BYTES_MAX) }
    }
    return this.#lastRead.bytes
  }

  /** Drops the cached read, which helps only while several followers fetch the same records. */
  forgetRead(): void {
    this.#lastRead = null
  }

  /** A mended file is a new one, so nothing may go on using the old one. */
  async mend(): Promise<void> {
    await this.writer.idle()
    await this.log.whileClosed(async () => {
      if (await this.#options.mend()) await this.#served.close()
    })
  }

  // ---- Snapshots

  async readSnapshot({ request, base }: Effect<'respond-with-snapshot'>): Promise<FetchSnapshotResponse> {
    const { id, position, bytesMax } = request
    // A follower rejects a damaged snapshot, and asks for it again from its beginning.
    if (position === 0) await this.mend()
    const piece = await this.#served.read(id, position, bytesMax)
    const response = { type: 'fetch-snapshot', ...base, id, position } as const
    if (typeof piece === 'number') return { ...response, error: piece, size: 0, bytes: new Uint8Array() }
    return { ...response, error: ErrorCode.None, ...piece }
  }

  beginSnapshot(id: SnapshotId): Promise<void> {
    return this.#fetched.begin(id)
  }

  writeSnapshot(position: number, bytes: Uint8Array): Promise<void> {
    return this.#fetched.write(position, bytes)
  }

  /** Replaces the log with the leader's snapshot, unless the snapshot is incomplete. */
  async takeSnapshot(id: SnapshotId): Promise<TakenSnapshot> {
    await this.writer.idle()
    this.#decoder.voterSets = []
    let snapshot: MetadataSnapshot
    try {
      snapshot = await this.#fetched.load(id, this.#options.crc32c, this.#decoder)
    } catch (error) {
      if (error instanceof CorruptLogError || error instanceof DecodeError) {
        return { failure: error.message, voters: null }
      }
      throw error
    }
    await this.#fetched.take(id, this.log)
    this.writer.syncedEnd = id.endOffset
    this.#handover.restartAt(id.endOffset)
    await this.#options.onSnapshot(snapshot)
    return { failure: null, voters: this.#decoder.voterSets.at(-1)?.voters ?? null }
  }

  async close(): Promise<void> {
    await this.writer.idle()
    await this.#fetched.close()
    await this.#served.close()
    await this.log.close()
  }

  #start(baseOffset: number, epoch: number) {
    return { baseOffset, epoch, wallMs: this.#options.env.clock.wallMs() }
  }
}
