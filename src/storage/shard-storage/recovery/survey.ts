// Lets several shards recover one log directory without each reading all of its journals.
//
// The first shard reads the checkpoints for all. Then each journal is read by one shard, its surveyor, which lists the
// partitions in it. Those are placed on the journal's heirs. So a shard needs only the few journals whose heir it is,
// and the work of a start is linear in the shards, however many the last run had.
//
// Owner: the shards, before they have any metadata. Nothing is changed on the disk.

import type { Disk } from '../../../base/lib/env.ts'
import type { Arena } from '../../../base/memory/arena.ts'
import { type Uuid, uuidFromWords } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import { BatchCheck } from '../../journal/batch-check.ts'
import { checkpointIn, type Slot } from '../../journal/checkpoint.ts'
import type { IsWanted } from '../../journal/checkpoint-part.ts'
import { JournalReader, type JournalState } from '../../journal/journal-reader.ts'
import type { Candidates } from '../routes.ts'
import { trustedSlots } from './trusted-checkpoints.ts'

export interface JournalSurvey extends JournalState {
  /** The shard of the last run that wrote the journal. */
  readonly shard: number
  /** The shard of this run that has read it, and that reports its damage. */
  readonly surveyor: number
  /** Its lost writes may have had any partition. */
  readonly hasLoss: boolean
  readonly partitions: ReadonlyMap<Uuid, ReadonlySet<number>>
}

/** Both lists are in the order of the last run's shards. */
export interface Survey {
  readonly slots: readonly Slot[]
  readonly journals: readonly JournalSurvey[]
}

export interface SurveyOptions {
  readonly shardIndex: number
  readonly disk: Disk
  readonly directory: string
  readonly arena: Arena
  readonly native: Native
}

/** The rows are in shared memory, so that posting them to every shard copies none. */
export async function surveyCheckpoints({ disk, directory, native }: SurveyOptions): Promise<Slot[]> {
  const shared = (bytes: Uint8Array) => {
    const copy = new Uint8Array(new SharedArrayBuffer(bytes.length))
    copy.set(bytes)
    return copy
  }
  const slots = await trustedSlots(disk, directory, native)
  return slots.map((slot) => ({ ...slot, parts: slot.parts.map((part) => ({ ...part, body: shared(part.body) })) }))
}

export async function surveyJournals(options: SurveyOptions, slots: readonly Slot[]): Promise<JournalSurvey[]> {
  const { shardIndex: surveyor, disk, directory, arena, native } = options
  const check = new BatchCheck(native, arena)
  const surveys: JournalSurvey[] = []
  for (const slot of slots) {
    const { shard } = slot.last
    const checkpoint = checkpointIn(slot, () => false, null)
    const journal = new JournalReader({ disk, directory, shard, checksum: native.crc32c }, checkpoint, arena, check)
    const partitions = new Map<Uuid, Set<number>>()
    await journal.open(({ topicIdWords, partition }) => {
      const topicId = uuidFromWords(topicIdWords)
      partitions.set(topicId, (partitions.get(topicId) ?? new Set<number>()).add(partition))
    })
    const { hasManifest, isClosed, damage } = journal
    surveys.push({ shard, surveyor, hasManifest, isClosed, hasLoss: damage?.hasLoss === true, partitions })
  }
  return surveys
}

/**
 * Returns the heirs of the journal at that position among `count`. The journals and the shards are laid over the same
 * distance, and the heirs are the shards that overlap the journal. The first is its surveyor.
 */
export function heirsOf(position: number, count: number, shards: readonly number[]): number[] {
  const scale = (edge: number) => (edge * shards.length) / count
  return shards.slice(Math.floor(scale(position)), Math.ceil(scale(position + 1)))
}

/** A partition that has moved may be in two journals. Its shard then reads both, and is an heir of either. */
export function candidatesOf(journals: readonly JournalSurvey[], shards: readonly number[]): Candidates {
  const candidates = new Map<Uuid, Map<number, readonly number[]>>()
  for (const [position, { partitions }] of journals.entries()) {
    const heirs = heirsOf(position, journals.length, shards)
    for (const [topicId, numbers] of partitions) {
      if (!candidates.has(topicId)) candidates.set(topicId, new Map())
      for (const partition of numbers) candidates.get(topicId)!.set(partition, heirs)
    }
  }
  return candidates
}

/** Returns whether a shard with those partitions has to read the journal. */
export function concerns({ hasLoss, partitions }: JournalSurvey, isLocal: IsWanted): boolean {
  for (const [topicId, numbers] of partitions) {
    for (const partition of numbers) if (isLocal(topicId, partition)) return true
  }
  return hasLoss
}
