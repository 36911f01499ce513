// A leader's changes to its partition's tier. The objects go first, then the manifest, and removals last.
import { isDeepStrictEqual } from 'node:util'
import { Limited } from '../../../base/lib/limited.ts'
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
import type { ManifestObject } from './manifest-object.ts'
import { type Checker, Sweeper } from './sweeper.ts'

export interface Leader extends LocalRange {
  readonly topicId: string
  readonly leaderEpoch: number
  readonly topic: TopicDescription
  /** It is durable on the leader's disk. */
  readonly startOffset: number
}

export interface Span {
  readonly baseOffset: number
  readonly endOffset: number
}

type Put<Upload> = (upload: Upload, name: string) => Promise<Run>

export class TierWriter {
  readonly object: ManifestObject
  readonly sweeper: Sweeper
  /** The changes of the manifest take turns. */
  readonly turns = new Limited(1)
  /** The leader epoch of this process's last write. */
  #writtenEpoch = -1

  constructor(object: ManifestObject, checker: Checker) {
    this.object = object
    this.sweeper = new Sweeper(object, checker)
  }

  /** Fences earlier leaders, and keeps every record: also those of unlisted runs, which this leader's log may lack. */
  claim(leader: Leader, forgetsProducers: boolean): Promise<Manifest> {
    return this.change(leader, async (before) => {
      const manifest = await this.sweeper.keepingBeyond(before, before.endOffset)
      return forgetsProducers ? { ...manifest, producersAfter: manifest.endOffset } : manifest
    })
  }

  /** Takes the leader's start. With `onTruncated` it also ends the manifest where it differs from the leader's log. */
  align(leader: Leader, onTruncated: ((offset: number) => void) | null): Promise<Manifest> {
    return this.change(leader, async (before) => {
      const manifest = startingAt(before, leader.startOffset)
      const offset = divergenceOf(manifest, leader)
      if (offset === null || onTruncated === null) return manifest
      onTruncated(offset)
      return endingAt(manifest, offset)
    })
  }

  /**
   * Removes the records from `offset` on, which a mirror is about to truncate. The disk may have evicted some of them.
   */
  discard(leader: Leader, offset: number): Promise<Manifest> {
    return this.change({ ...leader, localStartOffset: Math.min(leader.localStartOffset, offset) }, async (manifest) =>
      manifest.endOffset <= offset
        ? manifest
        : { ...endingAt(manifest, offset), startOffset: Math.min(manifest.startOffset, offset) },
    )
  }

  /** Removes all runs, because tiering is switched off. */
  clear(leader: Leader): Promise<Manifest> {
    return this.change(leader, async (manifest) => ({
      ...endingAt(manifest, 0),
      startOffset: leader.startOffset,
      endOffset: leader.startOffset,
    }))
  }

  /** Uploads adjacent spans at once. The manifest takes those before the first that fails. */
  append<Upload extends Span>(leader: Leader, uploads: readonly Upload[], put: Put<Upload>): Promise<Manifest> {
    return this.sweeper.sparing(leader.leaderEpoch, async (newName) => {
      let failure: PromiseRejectedResult | undefined
      const written = await this.change(leader, async (manifest) => {
        if (uploads[0]?.baseOffset !== manifest.endOffset) return manifest
        const runs: Run[] = []
        for (const result of await Promise.allSettled(uploads.map((each) => put(each, newName(each.baseOffset))))) {
          if (result.status === 'rejected') failure ??= result
          else if (failure === undefined) runs.push(result.value)
        }
        return extended(manifest, runs, leader.epochs)
      })
      if (failure !== undefined) throw failure.reason
      return written
    })
  }

  /**
   * Uploads the offsets of adjacent runs again. The log on disk is compacted less than the tier, so they count as
   * dirty.
   */
  replace<Upload extends Span>(
    leader: Leader,
    old: readonly Run[],
    uploads: readonly Upload[],
    put: Put<Upload>,
  ): Promise<Manifest> {
    return this.sweeper.sparing(leader.leaderEpoch, async (newName) => {
      const runs: Run[] = []
      for (const each of uploads) runs.push(await put(each, newName(each.baseOffset)))
      return this.change(leader, async (manifest) => ({
        ...replacing(manifest, old, runs),
        cleanOffset: Math.min(manifest.cleanOffset, old[0]!.baseOffset),
      }))
    })
  }

  /** `derive` may upload objects. Rejects if the leader is fenced. */
  change(leader: Leader, derive: (manifest: Manifest) => Promise<Manifest>): Promise<Manifest> {
    const { object, sweeper } = this
    const { leaderEpoch, topic } = leader
    return this.turns.run(async () => {
      const before = await object.readOrRequireEmpty()
      const old = before?.manifest ?? emptyManifest(leader.topicId, topic)
      this.requireRight(old, leader)
      try {
        let manifest: Manifest = { ...old, leaderEpoch, topic }
        // A new leader finds what its predecessor has left.
        if (before !== null && this.#writtenEpoch !== leaderEpoch) {
          manifest = await sweeper.keepingBeyond(manifest, Math.max(leader.endOffset, old.endOffset))
          sweeper.isDue = true
        }
        manifest = await derive(manifest)
        if (before !== null && !sweeper.isDue && isDeepStrictEqual(manifest, old)) return old
        sweeper.discard(
          old.runs.map(({ name }) => name),
          manifest,
        )
        const written = await object.write(before, manifest)
        this.#writtenEpoch = leaderEpoch
        await sweeper.sweep(written)
        return written.manifest
      } catch (error) {
        sweeper.isDue = true
        throw error
      }
    })
  }

  requireRight(manifest: Manifest, leader: Leader): void {
    const { folder } = this.object
    requireOwner(manifest, leader.topicId, folder)
    if (manifest.leaderEpoch > leader.leaderEpoch)
      throw new Error(
        `${folder} has the leader epoch ${manifest.leaderEpoch}, which fences this leader's ${leader.leaderEpoch}. After a restore from a backup, ${SEE_CONFLICTS}`,
      )
    if (leader.startOffset < leader.localStartOffset && manifest.endOffset < leader.localStartOffset) {
      throw new Error(
        `${folder} ends at offset ${manifest.endOffset}, but this replica has evicted up to ${leader.localStartOffset}: ` +
          'correct millrace.tier.url, rebuild a stale manifest with `millrace tier repair`, or give those records up with `millrace topic delete-records`',
      )
    }
  }
}

export function requireOwner({ owner, deletedAtMs }: Manifest, topicId: string, folder: string): void {
  if (owner !== topicId)
    throw new Error(`${folder} belongs to the topic with the id ${owner}: only \`millrace tier restore\` changes that`)
  if (deletedAtMs !== null) throw new Error(`${folder} belongs to a deleted topic`)
}
