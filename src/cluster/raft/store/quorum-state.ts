// Reads and writes Kafka's `quorum-state`: the epoch that this node has seen and its vote in it, as JSON. A vote is on
// disk before it counts.
//
// The control thread owns the file. Both of Kafka's versions are read, and version 1 is written.

import { checkedJson, parseCheckedJson } from '../../../base/lib/checked-json.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { isUuid, ZERO_UUID } from '../../../base/model/uuid.ts'
import type { ElectionState } from '../machine/quorum-border.ts'

const DATA_VERSION = 1

export interface StoredElection extends ElectionState {
  /** The ids of a quorum's static voters, which only version 0 has; null if it names none. */
  readonly voterIds: readonly number[] | null
}

/** Returns null on a new node. */
export async function readQuorumState(disk: Disk, path: string): Promise<StoredElection | null> {
  const text = await readSmallFile(disk, path)
  return text === null ? null : parseQuorumState(path, text)
}

export async function writeQuorumState(disk: Disk, path: string, state: ElectionState): Promise<void> {
  const { leaderId, leaderEpoch, votedId, votedDirectoryId } = state
  const data = { leaderId, leaderEpoch, votedId, votedDirectoryId, data_version: DATA_VERSION }
  await replaceSmallFile(disk, path, checkedJson(data))
}

/** An unreadable vote is never taken for no vote, since a second vote in the same epoch could elect two leaders. */
export function parseQuorumState(path: string, text: string): StoredElection {
  const data = parseObject(path, text)
  const integer = (name: string): number => {
    const value = data[name]
    if (!Number.isInteger(value)) throw new Error(`${path}: ${name} is not an integer`)
    return value as number
  }
  const version = integer('data_version')
  if (version !== 0 && version !== DATA_VERSION) throw new Error(`${path}: data_version ${version} is not known`)
  const votedDirectoryId = data.votedDirectoryId ?? ZERO_UUID
  if (typeof votedDirectoryId !== 'string' || !isUuid(votedDirectoryId)) {
    throw new Error(`${path}: votedDirectoryId is not a valid id`)
  }
  const leaderEpoch = integer('leaderEpoch')
  if (leaderEpoch < 0 || leaderEpoch > 0x7fffffff)
    throw new Error(`${path}: leaderEpoch ${leaderEpoch} is not a valid epoch`)
  return {
    leaderEpoch,
    leaderId: integer('leaderId'),
    votedId: integer('votedId'),
    votedDirectoryId,
    voterIds: voterIdsIn(path, data.currentVoters ?? []),
  }
}

function voterIdsIn(path: string, voters: unknown): number[] | null {
  if (!Array.isArray(voters)) throw new Error(`${path}: currentVoters is not a list`)
  return voters.length === 0 ? null : voters.map((voter) => Number(voter?.voterId))
}

function parseObject(path: string, text: string): Record<string, unknown> {
  const data = parseCheckedJson<Record<string, unknown>>(text)
  if (data === null) throw new Error(`${path} is not JSON, or differs from its checksum`)
  return data
}
