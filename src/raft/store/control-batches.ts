// Control batches: what the quorum says of itself, in its log and in its snapshots. Control thread; the encoder's memory is used again.
import type { Crc32c } from '../../lib/crc32c.ts'
import {
  readVotersRecord,
  writeKRaftVersionRecord,
  writeLeaderChangeMessage,
  writeSnapshotFooterRecord,
  writeSnapshotHeaderRecord,
  writeVotersRecord,
} from '../../wire/generated/raft-records.ts'
import type { Reader } from '../../wire/reader.ts'
import { ControlType } from '../../wire/record-batch.ts'
import { RecordBatchBuilder } from '../../wire/record-batch-builder.ts'
import { Writer } from '../../wire/writer.ts'
import {
  DYNAMIC_VOTERS,
  OWN_KRAFT_VERSIONS,
  type ReplicaKey,
  type Voter,
  withKraftVersions,
} from '../machine/replicas.ts'

/** Where a control batch stands, and when it was written. */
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

  /** `named`: the voters, if the log does not name them yet, or not as they are. */
  leaderChange(start: BatchStart, change: LeaderChange, named: readonly Voter[] | null): Uint8Array {
    const keyOf = ({ id: voterId, directoryId: voterDirectoryId }: ReplicaKey) => ({ voterId, voterDirectoryId })
    const { leaderId, voters, granting } = change
    const message = { version: 0, leaderId, voters: voters.map(keyOf), grantingVoters: granting.map(keyOf) }
    this.#begin(start)
    this.#add(ControlType.LeaderChange, start, (writer) => writeLeaderChangeMessage(writer, 0, message))
    if (named !== null) this.#addVoters(start, named)
    return this.#finish()
  }

  /** `isFirst`: the settings have named them before. */
  voters(start: BatchStart, voters: readonly Voter[], isFirst: boolean): Uint8Array {
    this.#begin(start)
    if (isFirst) this.#addVoters(start, voters)
    else this.#addVoterSet(start, voters)
    return this.#finish()
  }

  /** `voters`: null if they are those of the settings. */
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
      voters: voters.map(({ id, directoryId, endpoints, kraftVersions: { min, max } = OWN_KRAFT_VERSIONS }) => ({
        voterId: id,
        voterDirectoryId: directoryId,
        endpoints: [...endpoints],
        kRaftVersionFeature: { minSupportedVersion: min, maxSupportedVersion: max },
      })),
    }
    this.#add(ControlType.KRaftVoters, start, (writer) => writeVotersRecord(writer, 0, record))
  }

  /** A copy: what is written behind the encoder's back must not change. */
  #finish(): Uint8Array {
    return this.#builder.finish().slice()
  }
}

/** The voters that a record of type KRaftVoters names. */
export function readVoters(reader: Reader): readonly Voter[] {
  const version = reader.view.getInt16(reader.position)
  return readVotersRecord(reader, version).voters.map((voter) => {
    const { voterId: id, voterDirectoryId: directoryId, endpoints } = voter
    const { minSupportedVersion: min, maxSupportedVersion: max } = voter.kRaftVersionFeature
    return withKraftVersions({ id, directoryId, endpoints }, { min, max })
  })
}
