// Defines what the policy on groups needs to know of grown topics. features/growth/README.md explains the terms.

import type { ListOffsetsPartition } from '../../../base/wire/generated/02-list-offsets.ts'
import type { Addition, Growth } from '../model/growth.ts'

/** Looks up the growths in this thread's metadata image. Topics are given by name. */
export interface GroupGrowths {
  /** Returns the topics that have had partitions added, with or without order. */
  extendedTopics(): readonly string[]
  /** This is also true if the growth was forgotten. */
  hasGrown(topic: string): boolean
  growthOf(topic: string): Growth | null
  /** Returns the number of partitions that the topic had when an operator released the group, or 0. */
  releasedUpTo(topic: string, groupId: string): number
  additionsOf(topic: string): readonly Addition[]
  leaderEpochOf(topic: string, partition: number): number
  leaderOf(topic: string, partition: number): number
}

/** A ListOffsets for one partition, at its leader. */
export interface OffsetLookUp extends Partial<Omit<ListOffsetsPartition, 'partitionIndex'>> {
  readonly topic: string
  readonly partition: number
  readonly timestamp: number
}

/** This stands for the offset if the leader does not tell. A look-up of a time without a record finds -1. */
export const NO_RESPONSE = -2

/** `onFound` is called once, and later. */
export type LookUpOffset = (lookUp: OffsetLookUp, onFound: (offset: number) => void) => void

/** The policy's shard makes these calls. Each reports once, and later. */
export interface GrowthCalls {
  readonly lookUpOffset: LookUpOffset
  /** Tries to prove that the shard has all metadata that is committed now. */
  confirmMetadata(onResult: (isConfirmed: boolean) => void): void
}
