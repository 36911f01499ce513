// Encodes the quorum's control batches, for its log and its snapshots. Control thread; the encoder's buffer is reused.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import {
  readVotersRecord,
  writeKRaftVersionRecord,
  writeLeaderChangeMessage,
  writeSnapshotFooterRecord,
  writeSnapshotHeaderRecord,
  writeVotersRecord,
} from '../../../base/wire/generated/raft-records.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import { ControlType } from '../../../base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../base/wire/record-batch-builder.ts'
import { Writer } from '../../../base/wire/writer.ts'
import {
  DYNAMIC_VOTERS,
  type ReplicaKey,
  SUPPORTED_KRAFT_VERSIONS,
  type Voter,
  withKraftVersions,
} from '../machine/replicas.ts'

/** The offset, epoch and timestamp of a control batch. */
export interface BatchStart {
  readonly baseOffset: number
  readonly epoch: number
  readonly wallMs: number
}

export interface LeaderChange {
  readonly leaderId: number
  readonly voters: readonly ReplicaKey[]
  readonly granting: readonly ReplicaKey[]
}

export class ControlEncoder {
  readonly #builder: RecordBatchBuilder
  readonly #writer = new Writer()

  constructor(crc32c: Crc32c) {
    this.#builder = new RecordBatchBuilder(crc32c)
  }

  /** `named` has the voters if the log does not name them yet, or names outdated ones. */
  leaderChange(start: BatchStart, change: LeaderChange, named: readonly Voter[] | null): Uint8Array {
    const keyOf = ({ id: voterId, directoryId: voterDirectoryId }: ReplicaKey) => ({ voterId, voterDirectoryId })
    const { leaderId, voters, granting } = change
    const message = { version: 0, leaderId, voters: voters.map(keyOf), grantingVoters: granting.map(keyOf) }
    this.#begin(start)
    this.#add(ControlType.LeaderChange, start, (writer) => writeLeaderChangeMessage(writer, 0, message))
    if (named !== null) this.#addVoters(start, named)
    return this.#finish()
  }

  /** `isFirst` means that the quorum was static until now. */
  voters(start: BatchStart, voters: readonly Voter[], isFirst: boolean): Uint8Array {
    this.#begin(start)
    if (isFirst) this.#addVoters(start, voters)
    else this.#addVoterSet(start, voters)
    return this.#finish()
  }

  /** `voters` is null in a static quorum. */
  snapshotHeader(start: BatchStart, voters: readonly Voter[] | null): Uint8Array {
    const header = { version: 0, lastContainedLogTimestamp: start.wallMs }
    this.#begin(start)
    this.#add(ControlType.SnapshotHeader, start, (writer) => writeSnapshotHeaderRecord(writer, 0, header))
    if (voters !== null) this.#addVoters(start, voters)
    return this.#finish()
  }

  snapshotFooter(start: BatchStart): Uint8Array {
    this.#begin(start)
    this.#add(ControlType.SnapshotFooter, start, (writer) => writeSnapshotFooterRecord(writer, 0, { version: 0 }))
    return this.#finish()
  }

  #begin({ baseOffset, epoch: leaderEpoch }: BatchStart): void {
    this.#builder.begin({ baseOffset, leaderEpoch })
  }

  #add(type: number, { wallMs }: BatchStart, write: (writer: Writer) => void): void {
    this.#writer.rewind()
    write(this.#writer)
    this.#builder.addControl(type, wallMs, this.#writer.written())
  }

  #addVoters(start: BatchStart, voters: readonly Voter[]): void {
    const version = { version: 0, kRaftVersion: DYNAMIC_VOTERS }
    this.#add(ControlType.KRaftVersion, start, (writer) => writeKRaftVersionRecord(writer, 0, version))
    this.#addVoterSet(start, voters)
  }

  #addVoterSet(start: BatchStart, voters: readonly Voter[]): void {
    const record = {
      version: 0,
      voters: voters.map(({ id, directoryId, endpoints, kraftVersions: { min, max } = SUPPORTED_KRAFT_VERSIONS }) => ({
        voterId: id,
        voterDirectoryId: directoryId,
        endpoints: [...endpoints],
        kRaftVersionFeature: { minSupportedVersion: min, maxSupportedVersion: max },
      })),
    }
    this.#add(ControlType.KRaftVoters, start, (writer) => writeVotersRecord(writer, 0, record))
  }

  /** Returns a copy, because the batch is written in the background while the buffer is reused. */
  #finish(): Uint8Array {
    return this.#builder.finish().slice()
  }
}

/** Reads the voters of a KRaftVoters record. */
export function readVoters(reader: Reader): readonly Voter[] {
  const version = reader.view.getInt16(reader.position)
  return readVotersRecord(reader, version).voters.map((voter) => {
    const { voterId: id, voterDirectoryId: directoryId, endpoints } = voter
    const { minSupportedVersion: min, maxSupportedVersion: max } = voter.kRaftVersionFeature
    return withKraftVersions({ id, directoryId, endpoints }, { min, max })
  })
}
