// Makes a leader's changes to its partition's manifest, which lists the runs (the stored ranges of batches) that the
// tier has. The leader's shard decides what should change, and tier.ts and compaction.ts call this class to do it. A
// follower makes only one kind of change: see `restore`.
//
// Owner: the tier thread, with one instance for each partition.
//
// Invariants:
// - New objects are uploaded first, the manifest is written second, and old objects are removed last. So wherever a
//   crash happens, the manifest lists no object that is missing.
// - Every change reads the manifest afresh, checks that this leader may write it, and replaces it conditionally. So a
//   leader can change nothing once a leader of a later epoch has written.
// - The changes of one partition are made one at a time, so that they do not fail each other's conditions.

import { isDeepStrictEqual } from 'node:util'
import pLimit from 'p-limit'
import {
  divergenceOf,
  emptyManifest,
  endingAt,
  extended,
  type LocalRange,
  type Manifest,
  type Run,
  replacing,
  SEE_CONFLICTS,
  startingAt,
  type TopicDescription,
} from '../format/manifest.ts'
import type { PartitionFolder } from './partition-folder.ts'
import { type SweepChecker, Sweeper } from './sweeper.ts'

/** A leader's shard describes itself and its log with this, at the time of a call. */
export interface Leader extends LocalRange {
  readonly topicId: string
  readonly leaderEpoch: number
  readonly topic: TopicDescription
  /** The log start offset. It is already durable on the leader's disk, so the tier may remove what lies before it. */
  readonly startOffset: number
}

/** The offsets from `baseOffset` up to, but not including, `endOffset`. */
export interface Span {
  readonly baseOffset: number
  readonly endOffset: number
}

/** Uploads the objects of one run under the given name, and resolves to its entry for the manifest. */
export type UploadRun<Upload> = (upload: Upload, runName: string) => Promise<Run>

export class TierWriter {
  readonly folder: PartitionFolder
  readonly sweeper: Sweeper
  /** Every write of this partition's manifest goes through this queue, including that of a topic's deletion. */
  readonly changeQueue = pLimit(1)
  /** The leader epoch in which this instance has last written the manifest. */
  #lastWrittenEpoch = -1

  constructor(folder: PartitionFolder, checker: SweepChecker) {
    this.folder = folder
    this.sweeper = new Sweeper(folder, checker)
  }

  /**
   * Fences earlier leaders without removing any record. A leader does this before it serves if its log may lack what
   * the tier has, as after an unclean election. Runs that were uploaded beyond the manifest's end are protected from
   * sweeps, because they may be the only copy of their records.
   *
   * With `forgetsProducers`, the producer state in the existing runs becomes void: see `Manifest.producersAfter`.
   */
  claim(leader: Leader, forgetsProducers: boolean): Promise<Manifest> {
    return this.change(leader, async (current) => {
      const manifest = await this.sweeper.keepUnlistedBeyond(current, current.endOffset)
      return forgetsProducers ? { ...manifest, producersAfter: manifest.endOffset } : manifest
    })
  }

  /**
   * Advances the manifest's start to the leader's, which is how retention reaches the tier. If `onTruncated` is given,
   * it also truncates the tier where its leader epochs diverge from the log's, and reports that offset before the
   * write. With null, a divergence is left for the caller to find.
   */
  align(leader: Leader, onTruncated: ((offset: number) => void) | null): Promise<Manifest> {
    return this.change(leader, async (current) => {
      const manifest = startingAt(current, leader.startOffset)
      const divergentOffset = divergenceOf(manifest, leader)
      if (divergentOffset === null || onTruncated === null) return manifest

      onTruncated(divergentOffset)
      return endingAt(manifest, divergentOffset)
    })
  }

  /** Removes the records from `offset` on, because a mirror is about to truncate its copy of the partition there. */
  discard(leader: Leader, offset: number): Promise<Manifest> {
    // Some of these records may be evicted from the disk, and the tier then ends before the local log begins. That is
    // intended here, so a repeated call must not fail the check for it in `requireMayWrite`.
    const truncatedLeader = { ...leader, localStartOffset: Math.min(leader.localStartOffset, offset) }

    return this.change(truncatedLeader, async (manifest) => {
      if (manifest.endOffset <= offset) return manifest
      return { ...endingAt(manifest, offset), startOffset: Math.min(manifest.startOffset, offset) }
    })
  }

  /** Removes all runs, because tiering is switched off for the topic. */
  clear(leader: Leader): Promise<Manifest> {
    return this.change(leader, async (manifest) => ({
      ...endingAt(manifest, 0),
      startOffset: leader.startOffset,
      endOffset: leader.startOffset,
    }))
  }

  /**
   * Uploads adjacent spans concurrently, and appends them to the manifest as runs. It uploads nothing unless the first
   * span begins at the manifest's end. The shard then plans again from the manifest that this resolves to.
   *
   * The manifest can have no gap, so after a failure it takes only the runs before the first failed one. That progress
   * is written before the failure is thrown.
   */
  append<Upload extends Span>(
    leader: Leader,
    uploads: readonly Upload[],
    uploadRun: UploadRun<Upload>,
  ): Promise<Manifest> {
    return this.sweeper.protectUploads(leader.leaderEpoch, async (newRunName) => {
      let firstFailure: PromiseRejectedResult | undefined

      const written = await this.change(leader, async (manifest) => {
        if (uploads[0]?.baseOffset !== manifest.endOffset) return manifest

        const pendingRuns = uploads.map((upload) => uploadRun(upload, newRunName(upload.baseOffset)))
        const runs: Run[] = []
        for (const result of await Promise.allSettled(pendingRuns)) {
          if (result.status === 'rejected') {
            firstFailure = result
            break
          }
          runs.push(result.value)
        }
        return extended(manifest, runs, leader.epochs)
      })

      if (firstFailure !== undefined) throw firstFailure.reason
      return written
    })
  }

  /**
   * Replaces adjacent runs, which are damaged or incomplete, with new uploads of the same offsets from the leader's
   * disk. The local log is compacted less thoroughly than the tier, so those offsets count as dirty again.
   */
  replace<Upload extends Span>(
    leader: Leader,
    oldRuns: readonly Run[],
    uploads: readonly Upload[],
    uploadRun: UploadRun<Upload>,
  ): Promise<Manifest> {
    return this.sweeper.protectUploads(leader.leaderEpoch, async (newRunName) => {
      const newRuns: Run[] = []
      for (const upload of uploads) newRuns.push(await uploadRun(upload, newRunName(upload.baseOffset)))

      return this.change(leader, async (manifest) => ({
        ...replacing(manifest, oldRuns, newRuns),
        cleanOffset: Math.min(manifest.cleanOffset, oldRuns[0]!.baseOffset),
      }))
    })
  }

  /**
   * Replaces a damaged or incomplete run with uploads from a follower's disk. Like a repair, it leaves the manifest's
   * epoch alone and removes nothing. No sweep takes the uploads meanwhile, because no intact run has their offsets.
   */
  async restore<Upload extends Span>(
    topicId: string,
    oldRun: Run,
    uploads: readonly Upload[],
    uploadRun: UploadRun<Upload>,
  ): Promise<Manifest> {
    const { folder } = this
    const read = async () => {
      const revision = await folder.readManifest()
      if (revision === null) throw new Error(`${folder.manifestKey} is missing`)
      requireOwner(revision.manifest, topicId, folder.path)
      return revision
    }

    const { leaderEpoch } = (await read()).manifest
    const newRuns: Run[] = []
    for (const upload of uploads) newRuns.push(await uploadRun(upload, folder.newName(upload.baseOffset, leaderEpoch)))

    return this.changeQueue(async () => {
      const previous = await read()
      return (await folder.writeManifest(previous, replacing(previous.manifest, [oldRun], newRuns))).manifest
    })
  }

  /**
   * Reads the manifest, lets `derive` compute the next one, writes that, and sweeps. `derive` may upload objects.
   * Resolves to the manifest that the store has afterwards, and rejects if the leader is fenced.
   */
  change(leader: Leader, derive: (manifest: Manifest) => Promise<Manifest>): Promise<Manifest> {
    const { folder, sweeper } = this
    const { leaderEpoch, topic } = leader

    return this.changeQueue(async () => {
      const previous = await folder.readManifestForWrite()
      const oldManifest = previous?.manifest ?? emptyManifest(leader.topicId, topic)
      this.requireMayWrite(oldManifest, leader)

      try {
        let manifest: Manifest = { ...oldManifest, leaderEpoch, topic }

        // An earlier leader or process may have left uploads that never reached the manifest. They are swept, except
        // for those that go beyond both this log and the tier.
        const isFirstWriteOfEpoch = this.#lastWrittenEpoch !== leaderEpoch
        if (previous !== null && isFirstWriteOfEpoch) {
          manifest = await sweeper.keepUnlistedBeyond(manifest, Math.max(leader.endOffset, oldManifest.endOffset))
          sweeper.isDue = true
        }

        manifest = await derive(manifest)

        // A sweep needs a successful write as proof of leadership, so it forces one even if nothing has changed.
        const needsWrite = previous === null || sweeper.isDue || !isDeepStrictEqual(manifest, oldManifest)
        if (!needsWrite) return oldManifest

        const oldRunNames = oldManifest.runs.map((run) => run.name)
        sweeper.abandonUnlessListed(oldRunNames, manifest)
        const written = await folder.writeManifest(previous, manifest)
        this.#lastWrittenEpoch = leaderEpoch

        await sweeper.sweep(written)
        return written.manifest
      } catch (error) {
        // The failed change may have left objects behind.
        sweeper.isDue = true
        throw error
      }
    })
  }

  /** Throws unless this leader may write the manifest. It is public so that the simulator can disable it on purpose. */
  requireMayWrite(manifest: Manifest, leader: Leader): void {
    const { path } = this.folder
    requireOwner(manifest, leader.topicId, path)

    if (manifest.leaderEpoch > leader.leaderEpoch) {
      throw new Error(
        `${path} has the leader epoch ${manifest.leaderEpoch}, which fences this leader's ${leader.leaderEpoch}. After a restore from a backup, ${SEE_CONFLICTS}`,
      )
    }

    // A replica evicts only what it has seen in the manifest. If the manifest now lacks that, this is another store or
    // an old copy of the manifest, and writing to it would hide the loss.
    const hasEvictedRecords = leader.startOffset < leader.localStartOffset
    if (hasEvictedRecords && manifest.endOffset < leader.localStartOffset) {
      throw new Error(
        `${path} ends at offset ${manifest.endOffset}, but this replica has evicted up to ${leader.localStartOffset}: ` +
          'correct millrace.tier.url, rebuild a stale manifest with `millrace tier repair`, or give those records up with `millrace topic delete-records`',
      )
    }
  }
}

/** Throws unless the manifest belongs to the topic with this id, and is not marked as deleted. */
export function requireOwner({ owner, deletedAtMs }: Manifest, topicId: string, folderPath: string): void {
  if (owner !== topicId) {
    throw new Error(
      `${folderPath} belongs to the topic with the id ${owner}: only \`millrace tier restore\` changes that`,
    )
  }
  if (deletedAtMs !== null) throw new Error(`${folderPath} belongs to a deleted topic`)
}
