// Summarizes a folder of the store, which has the objects of one tiered topic, from the manifests of its partitions.
// `millrace tier list`, `verify` and `restore` print the summary with `--json`, so its keys are a stable interface.
// This file is pure.

import type { Folder } from '../service/folders.ts'

export interface FolderSummary {
  readonly folder: string
  readonly topic: string
  /** This is the number of partitions. */
  readonly partitions: number
  /** This is the size of the records that the manifests list. */
  readonly bytes: number
  /** This is the time of the topic's deletion in ISO 8601, or null if the topic is not marked as deleted. */
  readonly deletedAt: string | null
  /** A partition is missing here if it has no manifest that can be read. */
  readonly offsets: readonly { readonly partition: number; readonly startOffset: number; readonly endOffset: number }[]
}

export function summarizeFolder({ name, topic, manifests, deletedAtMs }: Folder): FolderSummary {
  // A run is a range of batches that was uploaded together, from one segment.
  const runs = [...manifests.values()].flatMap((manifest) => manifest.runs)
  const offsets = Array.from(manifests, ([partition, { startOffset, endOffset }]) => ({
    partition,
    startOffset,
    endOffset,
  }))

  return {
    folder: name,
    topic: topic.name,
    partitions: topic.partitions,
    bytes: runs.reduce((sum, { bytes }) => sum + bytes, 0),
    deletedAt: deletedAtMs === null ? null : new Date(deletedAtMs).toISOString(),
    offsets,
  }
}
